import type { Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { Digest, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import type { Request } from "../../wire/clients/request.ts";
import {
  ASKED_ENTRIES_MAX,
  COMPARED_CALLS_MAX,
  type EntryChecksums,
  type EntryPlace,
  ResultsAnswer,
  ResultsAsk,
} from "../../wire/peers/result-messages.ts";
import { type Difference, Disagreement } from "../base/disagreement.ts";
import { COMPARISON_TIMER } from "../base/root-timers.ts";

/** The number of entries in a slot that messages can name. */
export const ENTRIES = 65_536;
/** One question covers the entries of this time, in microseconds. */
const ASK_DELAY = 100_000;
/** The oldest entries are forgotten in each status period, until these numbers of entries and calls are left. */
const KEPT_MAX = { entries: 8_192, calls: 262_144 } as const;

/** The requests that an entry has finished, and a checksum of each of their results. */
export interface ExecutedCalls {
  readonly requests: readonly Request[];
  readonly checksums: readonly number[];
}

export interface ResultComparisonOptions {
  readonly faults: FaultModel;
  readonly port: Port;
  /** With proofs, which show a difference, one question in each status period is enough. */
  readonly hasProofs: boolean;
  readonly slotsBefore: number;
  /** The last executed slot, counted from the genesis. */
  readonly executed: () => SequenceNumber;
  /** The calls of the entry that has just executed; null if that entry must not be compared. */
  readonly lastCalls: () => ExecutedCalls | null;
}

/** A peer's other root for an entry, and the index of the first call that differs; -1 if unknown. */
interface Objection {
  readonly root: number;
  readonly call: number;
}

/** An entry to which f + 1 peers may yet object. */
interface OpenEntry {
  readonly own: EntryChecksums;
  readonly requests: readonly Request[];
  objections: Map<ReplicaId, Objection> | null;
}

/**
 * Compares this replica's results with those of its peers (docs/design.md#disagreement). Throws {@link
 * Disagreement} when f + 1 peers have the same other results for an entry, because one of them is correct.
 */
export class ResultComparison {
  readonly #options: ResultComparisonOptions;
  /** Recent entries in the order of execution, for the questions of peers. */
  readonly #kept = new Map<number, EntryChecksums>();
  readonly #open = new Map<number, OpenEntry>();
  /** The key of the last entry that each peer has compared. */
  readonly #compared = new Map<ReplicaId, number>();
  #keptCalls = 0;
  /** The key of the last entry of a question that had no room for all open entries. */
  #askedUpTo: number | null = null;
  #isTimerSet = false;
  #hasAskedEarly = false;

  constructor(options: ResultComparisonOptions) {
    this.#options = options;
  }

  onExecuted({ seq, entry }: EntryPlace, root: Digest | null): void {
    const { lastCalls, hasProofs } = this.#options;
    const calls = lastCalls();
    if (calls === null) return;

    const own = { seq, entry, root: root === null ? 0 : shortened(root), checksums: calls.checksums };
    const key = keyOf(own);
    this.#kept.set(key, own);
    this.#keptCalls += own.checksums.length;
    this.#open.set(key, { own, requests: calls.requests, objections: null });
    if (!hasProofs && root !== null) this.#askSoon();
  }

  /** Called when `COMPARISON_TIMER` expires. */
  tick(): void {
    this.#isTimerSet = false;
    this.#ask();
  }

  /** Starts a status period, and asks again for what peers have left unanswered. */
  renew(): void {
    this.#hasAskedEarly = false;
    for (const [key, { checksums }] of this.#kept) {
      if (this.#kept.size <= KEPT_MAX.entries && this.#keptCalls <= KEPT_MAX.calls) break;
      this.#keptCalls -= checksums.length;
      this.#kept.delete(key);
    }
    if (!this.#isTimerSet) this.#ask();
  }

  /** Ends the comparison of the slots up to `seq`, and so releases their requests. */
  retire(seq: SequenceNumber): void {
    for (const [key, { own }] of this.#open) if (own.seq <= seq) this.#open.delete(key);
  }

  onAsk(from: ReplicaId, { entries }: ResultsAsk): void {
    const { port } = this.#options;
    const executed = this.#options.executed();
    let last: EntryPlace | null = null;
    for (const asked of entries) {
      const own = this.#kept.get(keyOf(asked));
      if (own === undefined && asked.seq > executed) break;
      last = asked;
      if (own === undefined || own.root === asked.root) continue;
      const other = { root: own.root, checksums: own.checksums.slice(0, COMPARED_CALLS_MAX) };
      return port.send(from, new ResultsAnswer({ ...asked, other }));
    }
    if (last !== null) port.send(from, new ResultsAnswer({ ...last, other: null }));
  }

  onAnswer(from: ReplicaId, answer: ResultsAnswer): void {
    const key = keyOf(answer);
    const { other } = answer;
    const open = this.#open.get(key);
    if (open === undefined) return;

    this.#compared.set(from, Math.max(key, this.#compared.get(from) ?? 0));
    if (other !== null) {
      const call = other.checksums.findIndex((checksum, index) => checksum !== open.own.checksums[index]);
      this.#object(from, open, { root: other.root, call });
    }
    this.#closeCompared();
    if (this.#askedUpTo !== null && !this.#open.has(this.#askedUpTo)) this.#ask();
  }

  /** Called with a peer's share or proof for other results. */
  onOtherRoot(place: EntryPlace): void {
    if (!this.#open.has(keyOf(place))) return;
    // Peers that have not executed the entry yet need a second question.
    this.#askSoon();
    if (this.#hasAskedEarly) return;
    this.#hasAskedEarly = true;
    this.#ask();
  }

  #askSoon(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#options.port.setTimer(COMPARISON_TIMER, ASK_DELAY);
  }

  #ask(): void {
    const entries: EntryChecksums[] = [];
    this.#askedUpTo = null;
    for (const [key, { own }] of this.#open) {
      if (entries.push(own) < ASKED_ENTRIES_MAX) continue;
      this.#askedUpTo = key;
      break;
    }
    if (entries.length > 0) this.#options.port.broadcast(new ResultsAsk({ entries }));
  }

  #object(from: ReplicaId, open: OpenEntry, objection: Objection): void {
    const { faults, slotsBefore } = this.#options;
    if (objection.root === open.own.root) return;

    open.objections ??= new Map();
    open.objections.set(from, objection);
    const alike = [...open.objections].filter(([, { root }]) => root === objection.root);
    if (alike.length < faults.oneCorrect) return;
    // A faulty peer must not choose the call that is blamed.
    const agreed = alike.every(([, { call }]) => call === objection.call) ? objection.call : -1;
    throw new Disagreement({
      kind: "result",
      seq: open.own.seq - slotsBefore,
      peers: alike.map(([peer]) => peer).sort((a, b) => a - b),
      call: callAt(open.requests, open.own.checksums.length === 1 ? 0 : agreed),
    });
  }

  /** Closes the oldest entries, as long as too few peers are left to object alike. */
  #closeCompared(): void {
    const { n, oneCorrect } = this.#options.faults;
    for (const [key, { objections }] of this.#open) {
      let possible = n - 1 + (objections === null ? 0 : mostAlike(objections));
      for (const compared of this.#compared.values()) if (compared >= key) possible -= 1;
      if (possible >= oneCorrect) return;
      this.#open.delete(key);
    }
  }
}

function keyOf({ seq, entry }: EntryPlace): number {
  return seq * ENTRIES + entry;
}

function shortened(root: Digest): number {
  let bits = 0;
  for (let index = 0; index < 6; index += 1) bits = bits * 256 + root.charCodeAt(index);
  return bits;
}

function mostAlike(objections: ReadonlyMap<ReplicaId, Objection>): number {
  const counts = new Map<number, number>();
  for (const { root } of objections.values()) counts.set(root, (counts.get(root) ?? 0) + 1);
  return Math.max(...counts.values());
}

function callAt(requests: readonly Request[], index: number): Difference["call"] {
  const calls = requests.flatMap((request) =>
    request.operations.map((operation) => ({ request, operation })),
  );
  return calls[index] ?? null;
}
