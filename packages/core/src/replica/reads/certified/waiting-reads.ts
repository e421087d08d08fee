import type { Digest } from "../../../kernel/ids.ts";
import { TokenBucket } from "../../../kernel/token-bucket.ts";
import { type Callers, isUser, Rooms } from "../../../wire/clients/accounts.ts";
import { type CertifiedRead, ReadRefusal } from "../../../wire/clients/client-reads.ts";
import { subjectOf } from "../../../wire/clients/read-messages.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import { CallerBudget } from "../../base/read-budget.ts";
import type { ClientRead, ReadSource } from "../../base/read-source.ts";
import type { PagesAhead } from "./pages-ahead.ts";
import type { ReadCollector } from "./read-collector.ts";

/** The maximum number of reads that wait at one replica: of keys, and as many of users. */
const WAITING_MAX = 16_384;
/** The maximum number of one client's reads that wait at one replica. */
const WAITING_PER_CLIENT_MAX = 1_024;
/** A read without an answer ends after this many ticks (five seconds). The client then asks again. */
const WAIT_TICKS = 100;
const UNITS_PER_TICK = 96;
/**
 * The units of work per tick for one account: less than `UNITS_PER_TICK`, so that no account can starve the
 * others.
 */
const CLIENT_UNITS_PER_TICK = 64;
const RESOLVED_PER_TICK_MAX = 1_024;
/** A source may get new data without an execution, so all requests are also resolved at this interval. */
const RESOLVE_ALL_TICKS = 4;

/** All waiting reads with the same request. They are resolved and answered together. */
interface Group {
  readonly name: Digest;
  readonly source: ReadSource;
  readonly request: Uint8Array;
  /** Each read with its caller. */
  readonly reads: Map<ClientRead, Digest>;
  readonly queue: Queue;
  isCertifying: boolean;
}

interface Readers extends Callers {
  allows(read: ClientRead, source: ReadSource): boolean;
  /** The answer to a read that is not allowed. */
  denialOf(read: ClientRead): ReadRefusal;
}

/** The groups of one organisation's users, or of all other keys. No queue waits for the end of another. */
class Queue {
  readonly groups = new Map<Digest, Group>();
  /** The groups that are resolved next, in this order. */
  readonly due = new Set<Group>();
  /** The groups that are due, but whose callers have used up their budgets. */
  readonly overBudget = new Set<Group>();
  hasNewData = false;
  resolvedThisTick = 0;
}

/** Holds the reads of clients while they wait for new data, for a budget of work, or for a certificate. */
export class WaitingReads {
  readonly #collector: ReadCollector;
  readonly #hash: Hash;
  readonly #readers: Readers;
  readonly #ahead: PagesAhead | undefined;
  /** All waiting reads, oldest first, each with the tick at which it expires. */
  readonly #reads = new Map<ClientRead, { readonly group: Group; readonly endTick: number }>();
  readonly #places = new Rooms({
    keys: WAITING_MAX,
    key: WAITING_PER_CLIENT_MAX,
    users: WAITING_MAX,
    user: WAITING_PER_CLIENT_MAX,
  });
  /** By organisation, in the order in which they are served in this tick. */
  readonly #queues = new Map<Digest | null, Queue>([[null, new Queue()]]);
  readonly #totalBudget = new TokenBucket(UNITS_PER_TICK);
  readonly #clientBudget = new CallerBudget(CLIENT_UNITS_PER_TICK);
  #hasResolvedThisTick = false;
  #ticks = 0;

  constructor(collector: ReadCollector, hash: Hash, ahead: PagesAhead | undefined, readers: Readers) {
    this.#readers = readers;
    this.#ahead = ahead;
    this.#collector = collector;
    this.#hash = hash;
  }

  get isIdle(): boolean {
    return (
      this.#reads.size === 0 &&
      !this.#hasResolvedThisTick &&
      this.#totalBudget.isFull &&
      this.#clientBudget.isFull
    );
  }

  add(read: ClientRead, source: ReadSource): void {
    const { client, topic, request } = read;
    const caller = this.#readers.callerOf?.(client) ?? client;
    if (!this.#places.take(caller)) return read.reply(ReadRefusal.Busy);

    const organisation = isUser(caller) ? accountOf(caller) : null;
    const queue = this.#queues.get(organisation) ?? new Queue();
    this.#queues.set(organisation, queue);
    const name = subjectOf(topic, request, this.#hash);
    const group = queue.groups.get(name) ?? {
      name,
      source,
      request,
      queue,
      reads: new Map(),
      isCertifying: false,
    };
    if (group.reads.size === 0) queue.due.add(group);
    queue.groups.set(name, group);
    group.reads.set(read, caller);
    this.#reads.set(read, { group, endTick: this.#ticks + WAIT_TICKS });
    this.#resolveDue(queue);
  }

  remove(read: ClientRead): void {
    const group = this.#reads.get(read)?.group;
    const caller = group?.reads.get(read);
    if (group === undefined || caller === undefined) return;
    this.#reads.delete(read);
    this.#places.add(caller, -1);
    group.reads.delete(read);
    if (group.reads.size > 0) return;
    group.queue.groups.delete(group.name);
    group.queue.due.delete(group);
    group.queue.overBudget.delete(group);
  }

  /** Called after execution, when the sources may have new data for the waiting reads. */
  onNews(): void {
    for (const queue of this.#queues.values()) {
      queue.hasNewData = true;
      this.#resolveDue(queue);
    }
  }

  tick(): void {
    this.#ticks += 1;
    this.#hasResolvedThisTick = false;
    this.#totalBudget.refill();
    this.#clientBudget.refill();
    for (const [read, { endTick }] of this.#reads) {
      if (endTick > this.#ticks) break;
      this.#end(read, ReadRefusal.Nothing);
    }
    for (const [organisation, queue] of [...this.#queues]) {
      for (const group of queue.overBudget) queue.due.add(group);
      queue.overBudget.clear();
      queue.resolvedThisTick = 0;
      queue.hasNewData ||= this.#ticks % RESOLVE_ALL_TICKS === 0;
      this.#resolveDue(queue);
      if (queue.resolvedThisTick === 0) continue;
      // The queues that the total budget has left out come first in the next tick.
      this.#queues.delete(organisation);
      this.#queues.set(organisation, queue);
    }
  }

  /**
   * Resolves the due groups. After new data, all groups become due again, but only once the queue is empty,
   * so that no group starves.
   */
  #resolveDue(queue: Queue): void {
    if (!(this.#resolveWithinBudget(queue) && queue.hasNewData)) return;
    queue.hasNewData = false;
    for (const group of queue.groups.values()) {
      if (!(group.isCertifying || queue.overBudget.has(group))) queue.due.add(group);
    }
    this.#resolveWithinBudget(queue);
  }

  /** Resolves due groups until this tick's budget is spent. Returns whether all due groups were resolved. */
  #resolveWithinBudget(queue: Queue): boolean {
    for (const group of queue.due) {
      if (queue.resolvedThisTick >= RESOLVED_PER_TICK_MAX || !this.#totalBudget.hasTokens) return false;
      queue.due.delete(group);
      queue.resolvedThisTick += 1;
      this.#hasResolvedThisTick = true;
      this.#resolve(group);
    }
    return true;
  }

  #resolve(group: Group): void {
    const { source, request, reads, queue } = group;
    const payer = this.#payerAmong(reads.values());
    if (payer === undefined) return void queue.overBudget.add(group);
    const resolved = unlessMalformed(() => ({
      question: this.#ahead
        ? this.#ahead.resolve(source, request, accountOf(payer))
        : source.resolve(request),
    }));
    if (resolved === null) return this.#endAll(group, ReadRefusal.Malformed);
    if (resolved.question === null) return;

    group.isCertifying = true;
    const done = (read: CertifiedRead | null): void => this.#endAll(group, read ?? ReadRefusal.Unavailable);
    const units = this.#collector.certify(source, resolved.question, done);
    this.#totalBudget.spend(units);
    this.#clientBudget.spend(payer, units);
  }

  /**
   * Any reader with a budget pays. Otherwise a client could stop the reads of others by asking the same
   * first.
   */
  #payerAmong(callers: Iterable<Digest>): Digest | undefined {
    for (const caller of callers) if (this.#clientBudget.hasTokens(caller)) return caller;
    return undefined;
  }

  #endAll({ source, reads }: Group, outcome: CertifiedRead | ReadRefusal): void {
    for (const read of reads.keys()) {
      // The client may have lost its permission while it waited.
      const isAllowed = typeof outcome === "number" || this.#readers.allows(read, source);
      this.#end(read, isAllowed ? outcome : this.#readers.denialOf(read));
    }
  }

  #end(read: ClientRead, outcome: CertifiedRead | ReadRefusal): void {
    this.remove(read);
    read.reply(outcome);
  }
}
