import { fromHex } from "@destiny/core/wire/hex";
import { readJson } from "@destiny/system/files/read-json";
import { readClientKey, readReplicaKey } from "../../configuration/key-files.ts";

/**
 * The seed in an administrator's key file, or the host seed in a `replica.key`. Throws `ConfigurationError`.
 */
export function readExportKey(path: string): Uint8Array {
  const isOfReplica =
    "hostSeed" in Object(readJson(path, "name the key file of an administrator or an auditor"));
  return isOfReplica ? fromHex(readReplicaKey(path).hostSeed) : readClientKey(path);
}
