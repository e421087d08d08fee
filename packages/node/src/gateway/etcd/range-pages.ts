import type { Interval } from "@destiny/core/service/key-value/bytes";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/service/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/service/key-value/etcd/results";
import type { Listed } from "@destiny/core/service/key-value/results";
import { etcdError, GrpcError, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { isUnknownRequest } from "./level-error.ts";

/** A range without a revision has lost the revision of its first page. The call can be repeated. */
export class OvertakenError extends GrpcError {
  constructor() {
    super(Status.Unavailable, "the store has changed too much while the range was read: repeat the call");
  }
}

/** Reads the pages of a range at the revision of its first page. */
export class RangePages {
  /** The number of keys that `all` has visited. */
  count = 0;
  readonly #store: EtcdStore;
  readonly #call: { readonly isOver: boolean };
  readonly #step: EtcdRange;
  readonly #first: KeysResult;
  readonly #revision: number;

  constructor(store: EtcdStore, call: { readonly isOver: boolean }, step: EtcdRange, first: KeysResult) {
    this.#store = store;
    this.#call = call;
    this.#step = step;
    this.#first = first;
    this.#revision = step.revision || first.revision;
  }

  async *all(): AsyncGenerator<readonly Listed[]> {
    try {
      for await (const page of this.#read({ ...this.#step, revision: this.#revision }, this.#first)) {
        this.count += page.count;
        yield page.entries;
      }
    } catch (error) {
      throw isCompacted(error) ? this.#lossOfRevision() : error;
    }
  }

  /** Reads the `count` selected keys of an interval once more. After a compaction the newest revision serves, if none of them has changed. */
  async again(keys: Interval, count: number, isSelected: (entry: Listed) => boolean): Promise<Listed[]> {
    const isWanted = (entry: Listed): boolean =>
      entry.revisions.modRevision <= this.#revision && isSelected(entry);
    const readAt = async (revision: number): Promise<Listed[]> => {
      const found: Listed[] = [];
      for await (const { entries } of this.#read({ ...this.#step, keys, revision, take: NUMBER_MAX }))
        found.push(...entries.filter(isWanted));
      return found;
    };
    const entries = await readAt(this.#revision).catch((error: unknown) =>
      isCompacted(error) ? readAt(0) : Promise.reject(error),
    );
    if (entries.length !== count) throw this.#lossOfRevision();
    return entries;
  }

  async *#read(step: EtcdRange, first?: KeysResult): AsyncGenerator<KeysResult> {
    let page = first ?? (await this.#page(step));
    yield page;
    for (let { take } = step; page.next !== null; ) {
      if (this.#call.isOver) throw etcdError("stopped");
      take = Math.max(0, take - page.count);
      const keys = { start: page.next.length === 0 ? step.keys.start : page.next, end: step.keys.end };
      page = await this.#page({ ...step, keys, take });
      yield page;
    }
  }

  /** From feature level 5, a range outlasts the compaction of its revision while the changes are still stored. */
  async #page(step: EtcdRange): Promise<KeysResult> {
    try {
      return await this.#store.runAlone(step);
    } catch (error) {
      if (!isCompacted(error)) throw error;
      const { answer } = await this.#store
        .ask({ ...step, type: "page" }, "transaction")
        .catch((other: unknown) => Promise.reject(isUnknownRequest(other) ? error : other));
      return answer.results[0] as KeysResult;
    }
  }

  #lossOfRevision(): GrpcError {
    return this.#step.revision === 0 ? new OvertakenError() : etcdError("compacted");
  }
}

function isCompacted(error: unknown): boolean {
  return error instanceof GrpcError && error.message === etcdError("compacted").message;
}
