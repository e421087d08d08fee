import { accessSync, constants, realpathSync, statSync } from "node:fs";
import { readClusterFile } from "@destiny/client/cluster-file";
import type { OnEpoch } from "@destiny/client/epochs/on-epoch";
import { toHex } from "@destiny/core/wire/hex";
import { toJsonText } from "@destiny/node/files/secret-file";
import { replaceFile } from "@destiny/system/files/replace-file";
import { note } from "../output/print.ts";

/**
 * Returns a function that updates a `client.json` to a later epoch. If the file cannot be written, it prints
 * a note.
 */
export function keepClientFile(path: string): OnEpoch {
  return (json) => {
    try {
      const { cluster, epoch = 0 } = readClusterFile(path, "restore it");
      if (toHex(cluster) !== json["cluster"] || epoch >= Number(json["epoch"])) return;
      replace(realpathSync(path), toJsonText(json));
      note(`the cluster is in epoch ${json["epoch"]}; ${path} is updated`);
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code ?? (error as Error).message;
      note(`the cluster is in epoch ${json["epoch"]}, and ${path} cannot be updated (${reason})`);
    }
  };
}

/** Keeps the file's mode, and does not replace a read-only file. */
function replace(path: string, text: string): void {
  accessSync(path, constants.W_OK);
  replaceFile(path, text, statSync(path).mode);
}
