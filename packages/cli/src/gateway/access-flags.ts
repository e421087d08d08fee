import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { createTokenFile } from "@destiny/node/configuration/token-file";
import { ignoreFile } from "@destiny/node/files/git-ignore";
import type { HostPort } from "@destiny/node/genesis/genesis";
import { formatAddress } from "@destiny/signer/connection/address";
import { isLoopback } from "@destiny/system/network/loopback";
import { UsageError } from "../output/failure.ts";
import type { TlsFlags } from "./tls-flags.ts";

/** The flags that say who may use `destiny gateway`, and where. */
export interface AccessFlags extends TlsFlags {
  readonly listen: HostPort;
  readonly etcd?: HostPort;
  readonly key?: string;
  readonly tokenFile?: string;
  readonly withoutToken?: true;
  readonly withoutTls?: true;
}

/**
 * The file whose tokens let callers act with the gateway's key. Unless a flag says how callers are checked, it is
 * beside the key, and is written if it is missing. Throws `ConfigurationError`.
 */
export function tokenFileOf({
  key,
  tokenFile,
  trustedCaFile,
  withoutToken,
}: AccessFlags): string | undefined {
  if (key === undefined || (tokenFile ?? trustedCaFile ?? withoutToken) !== undefined) return tokenFile;
  const path = `${key}.token`;
  try {
    if (createTokenFile(path)) ignoreFile(path);
  } catch (cause) {
    if (!(cause instanceof ConfigurationError)) throw cause;
    throw new ConfigurationError(
      `callers of the gateway need a token, and ${path} cannot be written: give --token-file FILE, or --without-token if something else guards the port`,
      { cause },
    );
  }
  return path;
}

/** Throws {@link UsageError} if tokens would cross the network in clear, and the user has not chosen that. */
export function checkEncryption({ listen, etcd, certFile, withoutTls, withoutToken }: AccessFlags): void {
  if ((certFile ?? withoutTls ?? withoutToken) !== undefined) return;
  for (const [flag, address] of [["--listen", listen] as const, ["--etcd", etcd] as const]) {
    if (address === undefined || isLoopback(address.host)) continue;
    throw new UsageError(
      `${flag} ${formatAddress(address)} would let tokens and data cross the network in clear: give --cert-file and --key-file, or --without-tls if the network encrypts`,
    );
  }
}
