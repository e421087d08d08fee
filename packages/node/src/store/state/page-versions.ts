import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { pageKey } from "../file/layout.ts";

/** The fields of a checkpoint that determine which page versions belong to it. */
export interface PageTable {
  readonly seq: SequenceNumber;
  readonly pageCount: number;
}

/**
 * Tracks the stored versions of each page. A page is saved under the sequence number of the checkpoint that
 * changed it. Older versions stay as long as a kept checkpoint needs them.
 */
export class PageVersions {
  /** The versions of each page, ascending, by page index. */
  readonly #versions: Map<number, readonly SequenceNumber[]> = new Map();
  /** Pages that may have versions which no checkpoint needs. */
  readonly #pagesToPrune: Set<number> = new Set();

  /** Registers a version found on opening. The versions of a page must be given in ascending order. */
  restore(index: number, seq: SequenceNumber): void {
    this.#versions.set(index, [...(this.#versions.get(index) ?? []), seq]);
    this.#pagesToPrune.add(index);
  }

  /**
   * The version of a page that belongs to a checkpoint: the newest one saved at or before it. Undefined if
   * the page was never saved.
   */
  find({ seq, pageCount }: PageTable, index: number): SequenceNumber | undefined {
    if (index >= pageCount) return undefined;
    return this.#versions.get(index)?.findLast((version) => version <= seq);
  }

  /**
   * Registers the version of a page that checkpoint `seq` saves. Returns false if that version already
   * exists.
   */
  add(index: number, seq: SequenceNumber): boolean {
    const versions = this.#versions.get(index) ?? [];
    this.#versions.set(index, [...versions.filter((version) => version < seq), seq]);
    this.#pagesToPrune.add(index);
    return !versions.includes(seq);
  }

  /** Forgets all versions that none of these checkpoints needs, and returns their keys for deletion. */
  prune(tables: readonly PageTable[]): Buffer[] {
    const pageCount = Math.max(0, ...tables.map((table) => table.pageCount));
    for (const index of this.#versions.keys()) if (index >= pageCount) this.#pagesToPrune.add(index);
    return [...this.#pagesToPrune].flatMap((index) => this.#pruneOne(index, tables));
  }

  #pruneOne(index: number, tables: readonly PageTable[]): Buffer[] {
    const versions = this.#versions.get(index) ?? [];
    const needed = new Set(tables.map((table) => this.find(table, index)));
    const left = versions.filter((version) => needed.has(version));
    if (left.length === 0) this.#versions.delete(index);
    else this.#versions.set(index, left);
    if (left.length <= 1) this.#pagesToPrune.delete(index);
    return versions.filter((version) => !needed.has(version)).map((version) => pageKey(index, version));
  }
}
