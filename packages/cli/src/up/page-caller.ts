import { randomBytes } from "node:crypto";
import { DIGEST_BYTES } from "@destiny/core/kernel/ids";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { admittedClientKey, admittedKey } from "./admitted-key.ts";

/** Who makes the calls of the live page's form, and reads its events. */
export interface PageCaller {
  /** Completes the sentence "The caller is …". */
  readonly description: string;
  readonly seed: Uint8Array;
  /** The path of a user's certificate. */
  readonly certificate?: string;
}

/** `client.key`, with which `destiny call` calls too. If the cluster does not admit it, another key for this run. */
export function defaultCallerOf(cluster: LocalCluster): PageCaller {
  const own = admittedClientKey(cluster);
  const seed = own ?? admittedKey(cluster).seed ?? randomBytes(DIGEST_BYTES);
  const name = own === undefined ? "a key for this run of destiny up" : CLUSTER_FILES.clientKey;
  return { seed, description: `${name}, with the id ${publicKeyOf(seed)}` };
}
