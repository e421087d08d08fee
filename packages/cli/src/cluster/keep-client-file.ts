import { accessSync, constants, realpathSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { readClusterFile } from "@destiny/client/cluster-file";
import type { OnEpoch } from "@destiny/client/epochs/on-epoch";
import { toHex } from "@destiny/core/wire/hex";
import { toJsonText } from "@destiny/node/files/secret-file";
import { note } from "../output/print.ts";

/** Returns the function that replaces a `client.json` by that of a later epoch. A file that cannot be written stays, with a note. */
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

/** Several commands may do this at once, so each has a temporary file of its own. */
function replace(path: string, text: string): void {
  accessSync(path, constants.W_OK);
  const temporary = `${path}.${process.pid}.new`;
  try {
    writeFileSync(temporary, text, { mode: statSync(path).mode, flush: true });
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}
