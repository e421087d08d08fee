import { resolve } from "node:path";
import type { Digest } from "@destiny/core/kernel/ids";
import { ownerOf } from "@destiny/gateway/idempotency/identities";
import { readClientKey } from "@destiny/node/configuration/key-files";
import type { StandaloneOptions } from "@destiny/node/process/gateway/standalone-gateway";
import { Option } from "commander";
import { type ClientOptions, certificateOf, certificateOption } from "../cluster/find-cluster.ts";
import { type IdempotencyFlags, idempotencyOf } from "../options/idempotency-flags.ts";
import { UsageError } from "../output/failure.ts";

/** The flags that say as whom `destiny gateway` calls. */
export interface CallerFlags
  extends Omit<IdempotencyFlags, "key">,
    Pick<ClientOptions, "key" | "certificate"> {
  readonly signIn?: string;
  readonly sealingKey?: string;
}

interface Caller extends Pick<StandaloneOptions, "signIn" | "idempotency"> {
  readonly own: Pick<StandaloneOptions["client"], "seed" | "certificate">;
}

/** The options of {@link CallerFlags}. Those that let callers act with the gateway's key exclude `--sign-in`. */
export function callerOptions(): Option[] {
  return [
    new Option("--key <file>", "the key with which the gateway signs every call"),
    certificateOption(),
    new Option(
      "--sign-in <file>",
      "in place of --key: the settings by which users sign in at your OpenID Connect provider",
    ).conflicts(["key", "certificate", "tokenFile", "withoutToken", "etcd", "formerKey"]),
    new Option(
      "--sealing-key <file>",
      "opens your organisation's sealed values for the callers (default with --sign-in: sealing.key beside issuerFile)",
    ).env("DESTINY_GATEWAY_SEALING_KEY"),
  ];
}

/** Reads the files that the flags name. */
export async function readCaller(flags: CallerFlags, cluster: Digest): Promise<Caller> {
  const { key, signIn: path } = flags;
  if (key !== undefined) {
    const certificate = certificateOf(flags);
    const own = { seed: readClientKey(key), ...(certificate && { certificate }) };
    return { own, idempotency: idempotencyOf({ ...flags, key }) };
  }
  if (path === undefined)
    throw new UsageError("as whom shall the gateway call? Give --key FILE, or --sign-in FILE");
  const { GatewaySignIn } = await import("@destiny/node/process/gateway/gateway-sign-in");
  const signIn = new GatewaySignIn(path, cluster);
  const owner = ownerOf(signIn.own.seed, resolve(`${path}.idempotency`));
  return {
    own: signIn.own,
    signIn,
    idempotency: { owner, ageMillis: flags.idempotencyAge && flags.idempotencyAge * 1_000 },
  };
}
