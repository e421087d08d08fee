import { randomInt } from "node:crypto";
import { intervalOfPrefix, NO_BYTES } from "@destiny/core/key-value/bytes";
import { encodeImportStep, type ImportPhase } from "@destiny/core/key-value/etcd/import-step";
import { NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import { formatBytes } from "@destiny/system/files/format-bytes";
import { HttpError } from "../../http/http-error.ts";
import { grpcErrorOf, Status } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { type Int64, leaseIdOf } from "../messages.ts";
import type { SourceSurvey } from "./source-survey.ts";

const ALL = intervalOfPrefix(NO_BYTES);
const COUNT = { type: "range", keys: ALL, revision: 0, take: 0, withValues: false } as const;

/** The store that an import fills. */
export class ImportTarget {
  /** Sends requests as steps of this import. */
  readonly store: EtcdStore;
  /** Whether an earlier import was unfinished when this one was opened. */
  wasClosed = false;
  #phase: ImportPhase = "check";

  private constructor(store: EtcdStore) {
    const id = randomInt(NUMBER_MAX);
    this.store = store.wrapped((request) => encodeImportStep(this.#phase, id, request));
  }

  /** Rejects unless the store can take an import from this client. */
  static async open(store: EtcdStore): Promise<ImportTarget> {
    const target = new ImportTarget(store);
    await store.revision().catch((error: unknown) => {
      if (!(error instanceof HttpError && error.code === "importing")) throw error;
      target.wasClosed = true;
    });
    // The store checks the rights for the branch that does not run too.
    const failure = [{ type: "delete", keys: ALL, withPrevious: false }] as const;
    await target.store.ask({ type: "transaction", compare: [], success: [], failure }, "transaction");
    return target;
  }

  async countKeys(): Promise<number> {
    let total = 0;
    for await (const { count } of this.#pages()) total += count;
    return total;
  }

  /** Rejects if the keys cannot fit, even in place of all present data. */
  async checkRoom({ storedBytes, ownedBytes }: SourceSurvey, shareBytes: number | undefined): Promise<void> {
    const { size } = (await this.store.ask({ type: "size" }, "size")).answer;
    // Deleting the keys frees no events and no idempotency records.
    const diskBytes = size.diskRoomBytes === null ? null : size.diskRoomBytes + size.countedBytes;
    const limits = [
      [storedBytes, size.quotaBytes, "the quota", "raise it with destiny quota"],
      [ownedBytes, shareBytes ?? null, "the share of --key", "raise it with destiny quota --share"],
      [storedBytes, diskBytes, "the room on the replicas' disks", "enlarge the disks"],
    ] as const;
    for (const [needed, limit, name, remedy] of limits) {
      if (limit !== null && needed > limit)
        throw new Error(
          `etcd's keys need at least ${formatBytes(needed)}, and ${name} is ${formatBytes(limit)}: ${remedy}`,
        );
    }
  }

  /** Rejects if another client has a lease with this id. */
  async checkLease(id: Int64): Promise<void> {
    // The store checks the put's lease, and then fails the transaction for its future revision.
    const success = [
      { type: "put", key: Uint8Array.of(0), value: NO_BYTES, lease: leaseIdOf(id), withPrevious: false },
      { ...COUNT, revision: NUMBER_MAX },
    ] as const;
    await this.store
      .execute({ type: "transaction", compare: [], success, failure: [] })
      .catch((cause: unknown) => {
        const status = grpcErrorOf(cause)?.status;
        if (status === Status.PermissionDenied)
          throw new Error(`another key has the lease ${id} in the store: give that key as --key`, { cause });
        if (status !== Status.NotFound) throw cause;
      });
  }

  /** Closes the store, and continues above a revision. */
  async begin(revision: number): Promise<void> {
    this.#phase = "begin";
    await this.#skipPast(revision);
    this.#phase = "copy";
  }

  /** Deletes all keys, and resolves with their number. */
  async deleteKeys(): Promise<number> {
    let deleted = 0;
    // One deletion takes a limited number of keys.
    for await (const { keys, count } of this.#pages()) {
      if (count === 0) continue;
      await this.store.runAlone({ type: "delete", keys, withPrevious: false });
      // Until a compaction, the deleted values count against the quota.
      await this.#skipPast(0);
      deleted += count;
    }
    return deleted;
  }

  /** Compacts the revisions that have only some keys, and opens the store. Resolves with its revision. */
  end(revision: number): Promise<number> {
    this.#phase = "end";
    return this.#skipPast(revision);
  }

  async #skipPast(revision: number): Promise<number> {
    return (await this.store.ask({ type: "skip", revision }, "done")).revision;
  }

  async *#pages(): AsyncGenerator<{ keys: typeof ALL; count: number }> {
    for (let { start } = ALL; ;) {
      const { count, next } = await this.store.runAlone({ ...COUNT, keys: { ...ALL, start } });
      yield { keys: { start, end: next ?? ALL.end }, count };
      if (next === null) return;
      start = next;
    }
  }
}
