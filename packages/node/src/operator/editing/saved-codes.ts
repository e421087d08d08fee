import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { hasHandover, readHandovers, saveHandover } from "../../configuration/chain-files.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import { readEdits, type SavedCode, writeEdits } from "../../service/edits-file.ts";
import type { LocalCluster } from "../local/local-cluster.ts";

/** The file of edits in a cluster's folder. */
export function editsFileOf(directory: string): string {
  return join(directory, "watched-code.json");
}

/** Deletes the saved code. To be called once other code has run, as a later start must not bring it back. */
export function forgetEdits(directory: string): void {
  rmSync(editsFileOf(directory), { force: true });
}

/**
 * Gives the handovers of the edits to the stopped members that have missed them. Those members then fetch the
 * state, and need no earlier code to replay their logs.
 */
export function shareEdits(cluster: LocalCluster): void {
  if (!existsSync(editsFileOf(cluster.directory))) return;
  const { epoch = 0, replicas } = cluster.genesis;
  const folders = replicas.flatMap((replica) => cluster.machines.folderOf(replica) ?? []);
  const informed = folders.find((folder) => hasHandover(folder, epoch));
  if (informed === undefined) return;
  for (const folder of folders.filter((each) => !cluster.runs(each) && !hasHandover(each, epoch))) {
    for (const [ended, handover] of readHandovers(informed).entries())
      if (!hasHandover(folder, ended + 1)) saveHandover(folder, ended + 1, handover);
  }
}

/** Keeps the file of edits of one cluster. */
export class SavedCodes {
  /** Whether the cluster has started with the saved code. */
  hasStarted = false;
  readonly #path: string;
  readonly #program: string;
  #codes: readonly SavedCode[] = [];

  constructor(directory: string, program: string) {
    this.#path = editsFileOf(directory);
    this.#program = program;
  }

  /** Takes over the codes of an earlier run of the same program, if they include the code of this epoch. */
  restore({ programDigest }: Genesis): void {
    try {
      const { program, hasStarted, codes } = readEdits(this.#path);
      this.hasStarted =
        hasStarted && program === this.#program && codes.some(({ named }) => named === programDigest);
      if (this.hasStarted) this.#codes = codes;
    } catch {
      // Without saved code, the replicas start with the present files, and check what they replay.
    }
  }

  get all(): readonly SavedCode[] {
    return this.#codes;
  }

  of({ programDigest }: Genesis): SavedCode | undefined {
    return this.#codes.find(({ named }) => named === programDigest);
  }

  /** Replaces the file by the code of the present epoch and these further codes. */
  save(present: Genesis, further: readonly (SavedCode | null | undefined)[] = []): void {
    const codes = [this.of(present), ...further].flatMap((code) => code ?? []);
    this.#codes = [...new Map(codes.map((code) => [code.named, code])).values()];
    writeEdits(this.#path, { program: this.#program, hasStarted: this.hasStarted, codes: this.#codes });
  }
}
