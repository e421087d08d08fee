import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Rules } from "../../../kernel/rules.ts";
import type { EventFilter } from "../../../service/interface/invocation.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { type Amount, type KeptEvent, WriterQuota } from "./writer-quota.ts";

/** The limits of {@link EventQuotas}. State digests depend on them. */
export const EVENT_QUOTAS = {
  /**
   * The maximum number of identities with a quota. A further identity takes over the quota that was assigned
   * first.
   */
  writersMax: 64,
  /** A quota is the retention of events divided by this number. */
  perRetention: 256,
} as const;

const HEAD_KEY = Uint8Array.of(0);

/**
 * Keeps the newest events of each identity when the events of others push them out of the log
 * (packages/core/src/replica/state/README.md#events). A reader can continue from before the log's start, unless an
 * event that may pass the reader's filter was deleted.
 */
export class EventQuotas {
  readonly #entries: Entries;
  readonly #limit: Amount;
  readonly #rules: Rules;
  /** The quota with the tag t is at index t − 1. */
  readonly #quotas: WriterQuota[] = [];
  readonly #byIdentity = new Map<Digest, WriterQuota>();
  /** How often a quota was assigned to an identity. */
  #assignments = 0;
  /** No reader can continue from before this number. */
  #floor: number;

  /** `deleted` is the number of the newest event that has left the log. */
  constructor(entries: Entries, retention: Amount, deleted: number, rules: Rules) {
    const { writersMax, perRetention } = EVENT_QUOTAS;
    this.#entries = entries;
    this.#limit = { count: retention.count / perRetention, bytes: retention.bytes / perRetention };
    this.#rules = rules;
    this.#floor = deleted;
    const head = entries.get(HEAD_KEY);
    if (head === undefined) return;
    const input = new Reader(head);
    this.#assignments = input.u48();
    this.#floor = input.u48();
    for (let tag = 1; tag <= Math.min(this.#assignments, writersMax); tag += 1) {
      const quota = new WriterQuota(entries, tag, this.#limit, rules);
      this.#quotas.push(quota);
      this.#byIdentity.set(quota.identity, quota);
    }
  }

  /** The size of the kept events. */
  get bytes(): number {
    let bytes = 0;
    for (const quota of this.#quotas) bytes += quota.bytes;
    return bytes;
  }

  /** A quota that holds more than its part of a retention. */
  above(bytesKept: number): WriterQuota | undefined {
    const bytesMax = bytesKept / EVENT_QUOTAS.perRetention;
    for (const quota of this.#quotas) if (quota.bytes > bytesMax) return quota;
    return undefined;
  }

  /** The quota for a new event of this caller. */
  shareOf(caller: Digest): WriterQuota {
    const identity = accountOf(caller);
    return this.#byIdentity.get(identity) ?? this.#assign(identity);
  }

  /** Takes a counted event that leaves the log. */
  take(tag: number, event: KeptEvent): void {
    present(this.#quotas[tag - 1], "a share for each tag").take(event);
  }

  /** Erases one kept event whose number is at most `last`. Returns the event's size, or 0 if none is left. */
  eraseOne(last: number): number {
    for (const quota of this.#quotas) {
      const bytes = quota.eraseOldest(last);
      if (bytes > 0) return bytes;
    }
    return 0;
  }

  /** Ends all positions before this number, whatever the reader's filter. */
  expireAll(number: number): void {
    this.#floor = number;
  }

  /**
   * Whether the quotas have every event that has left the log, passes the filter, and has a number above
   * `after`.
   */
  covers(filter: EventFilter, after: number): boolean {
    return after >= this.#floor && !this.#quotas.some(({ lost }) => lost.affects(filter, after));
  }

  /** The kept events of all identities with numbers above `after`, oldest first. */
  *after(after: number): Generator<KeptEvent> {
    const queues = this.#quotas.map((quota) => quota.after(after));
    const heads = queues.map((queue) => queue.next().value);
    for (;;) {
      const numbers = heads.map((head) => head?.number ?? Number.POSITIVE_INFINITY);
      const index = numbers.indexOf(Math.min(...numbers));
      const oldest = heads[index];
      if (oldest === undefined) return;
      yield oldest;
      heads[index] = queues[index]?.next().value;
    }
  }

  flush(): void {
    if (this.#assignments === 0) return;
    for (const quota of this.#quotas) quota.flush();
    this.#entries.put(HEAD_KEY, new Writer(12).u48(this.#assignments).u48(this.#floor).finish());
  }

  #assign(identity: Digest): WriterQuota {
    const index = this.#assignments % EVENT_QUOTAS.writersMax;
    const quota = this.#quotas[index] ?? new WriterQuota(this.#entries, index + 1, this.#limit, this.#rules);
    this.#assignments += 1;
    this.#quotas[index] = quota;
    this.#byIdentity.delete(quota.identity);
    this.#byIdentity.set(identity, quota);
    quota.identity = identity;
    return quota;
  }
}
