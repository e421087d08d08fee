import { join, resolve } from "node:path";
import { readSignerCard } from "@destiny/node/configuration/signer-card";
import { SIGNER_CARD_FILE, type SignerCard } from "@destiny/signer/card";
import { formatAddress } from "@destiny/signer/connection/address";
import { isThere } from "@destiny/system/files/read-text";
import { Option } from "commander";
import { parseAddress } from "../change/moved-addresses.ts";
import { UsageError } from "../output/failure.ts";

const DEFAULT_PORT = 7_400;

/** `--address`: where the replica reaches the signer, in the form that the signer's program takes. */
export function addressOption(remark = ""): Option {
  return new Option(
    "--address <host[:port]>",
    `${remark}where the replica reaches the signer (default port: ${DEFAULT_PORT})`,
  ).argParser((text) => {
    const { host, port = DEFAULT_PORT } = parseAddress(text);
    return formatAddress({ host, port });
  });
}

/** `--certificates`: the scheme of the signer's shares. */
export function schemeOption(remark = ""): Option {
  return new Option(
    "--certificates <kind>",
    `${remark}the kind of the cluster's certificates for commits`,
  ).choices(["list", "multisig"]);
}

/** `--listen`: the address on which the signer listens. The signer's program validates the value. */
export function listenOption(): Option {
  return new Option("--listen <host:port>", "where the signer listens, if that differs from its address");
}

/** The arguments of the signer's program for a folder and for the options that are given. */
export function argumentsOf(dir: string, options: Readonly<Record<string, string | undefined>>): string[] {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return ["--dir", resolve(dir), ...given.map(([name, value]) => `--${name}=${value}`)];
}

/** The card in a signer's folder. */
export function cardIn(dir: string): SignerCard {
  const path = join(dir, SIGNER_CARD_FILE);
  if (isThere(path)) return readSignerCard(path);
  throw new UsageError(`${dir} has no ${SIGNER_CARD_FILE}: name a folder that destiny signer new has made`);
}
