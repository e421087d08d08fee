import { encodeJson } from "@destiny/core/service/values/canonical-json";
import type { Contract } from "@destiny/core/service/versions/contract";
import { calledNameOf } from "../determinism/output/function-name.ts";
import { queryNameOf } from "./query-name.ts";
import type { Evaluation } from "./realm-program.ts";

/** An ended evaluation is kept for this many reads. */
const WATCHED_READS = 100;
/** Below this number of accesses, each number is a kind of run of its own. Above it, each power of two is. */
const FEW_ACCESSES = 12;
const QUOTE = 0x22;

/** One run of a query. */
export interface QueryRun {
  readonly evaluation: Evaluation;
  /** Undefined if the run has thrown. */
  readonly result: Uint8Array | undefined;
  readonly error?: unknown;
  /** The accesses to the state, and the reads of the caller. */
  readonly accesses: number;
}

/**
 * Finds the queries that keep data of the state or of a caller in a module's variable. A repetition of such a query
 * skips accesses, or has another result (docs/design.md#the-realm). The findings depend only on the runs that it is
 * shown.
 */
export class StaleQueries {
  readonly names: Set<string> = new Set();
  readonly #contract: Contract;
  /** For each evaluation and called name, a bit for each kind of run that has been repeated. */
  readonly #repeated = new WeakMap<Evaluation, Map<number, number>>();
  #ended: { readonly evaluation: Evaluation; reads: number } | undefined;

  constructor(contract: Contract) {
    this.#contract = contract;
  }

  /** Whether a question is for a query that has been found. */
  includes(question: Uint8Array): boolean {
    return this.names.size > 0 && this.names.has(queryNameOf(this.#contract, question) as string);
  }

  /** Has the next first run of each query also repeated in this evaluation, whose caches may be old by then. */
  onEnded(evaluation: Evaluation): void {
    this.#ended = { evaluation, reads: 0 };
  }

  /**
   * Repeats a run on the same state if it is the first of its kind. Returns the query's name if it keeps data. Without
   * an evaluation, `repeatIn` uses a new one.
   */
  check(
    question: Uint8Array,
    run: QueryRun,
    repeatIn: (evaluation?: Evaluation) => QueryRun,
  ): string | undefined {
    const ended = this.#ended;
    if (ended !== undefined && ++ended.reads === WATCHED_READS) this.#ended = undefined;
    const repeated = this.#repeated.get(run.evaluation) ?? new Map<number, number>();
    if ((repeated.get(hashOfName(question)) ?? 0) & kindOf(run)) return undefined;
    const name = queryNameOf(this.#contract, question);
    if (name === undefined) return undefined;
    // A client can spell a name in many ways.
    const key = hashOfName(encodeJson([calledNameOf(question)]));
    const kinds = repeated.get(key) ?? 0;
    if (kinds & kindOf(run)) return undefined;

    this.#repeated.set(run.evaluation, repeated.set(key, kinds | kindOf(run)));
    const others = kinds === 0 && ended !== undefined ? [run.evaluation, ended.evaluation] : [run.evaluation];
    const differing = others.map((each) => repeatIn(each)).find((other) => !isAlike(run, other));
    // A first run can also differ because it converts an entry.
    if (differing === undefined || isAlike(differing, repeatIn())) return undefined;
    this.names.add(name);
    // A limit may have ended the query at any place.
    this.#ended = undefined;
    return name;
  }
}

/** A question begins with `["`, and its name. Decoding the whole question would slow down every read. */
function hashOfName(question: Uint8Array): number {
  let hash = 0;
  for (let at = 2; at < question.length && question[at] !== QUOTE; at += 1)
    hash = Math.imul(hash ^ (question[at] as number), 0x100_0193);
  return hash >>> 2;
}

function kindOf({ accesses }: QueryRun): number {
  return 1 << (accesses < FEW_ACCESSES ? accesses : Math.min(30, 40 - Math.clz32(accesses)));
}

function isAlike(one: QueryRun, other: QueryRun): boolean {
  if (one.accesses !== other.accesses) return false;
  return one.result && other.result
    ? Buffer.compare(one.result, other.result) === 0
    : one.result === other.result;
}
