import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { open, type RootDatabase } from "lmdb";
import { ReplayNodes } from "./replay-nodes.ts";

/**
 * Stores the nodes of an audit's state tree, which is discarded afterwards. Nodes beyond the memory limit go
 * to a database in the temporary folder.
 */
export class ScratchNodes extends ReplayNodes {
  #disk: { readonly folder: string; readonly database: RootDatabase<Uint8Array, number> } | null = null;

  /** Deletes the database. */
  async close(): Promise<void> {
    if (this.#disk === null) return;
    await this.#disk.database.close();
    rmSync(this.#disk.folder, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  protected readWritten(id: number): Uint8Array | undefined {
    return this.#disk?.database.getBinary(id);
  }

  protected spill(nodes: ReadonlyMap<number, Uint8Array>): void {
    if (this.#disk === null) {
      const folder = mkdtempSync(join(tmpdir(), "destiny-audit-"));
      const path = join(folder, "nodes.mdb");
      const database = open<Uint8Array, number>({ path, encoding: "binary", noSync: true });
      this.#disk = { folder, database };
    }
    const { database } = this.#disk;
    database.transactionSync(() => {
      for (const id of this.dropped.splice(0)) database.removeSync(id);
      for (const [id, bytes] of nodes) database.putSync(id, bytes);
    });
  }
}
