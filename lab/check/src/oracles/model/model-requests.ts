import type { Digest } from "@destiny/core/kernel/ids";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { WORK } from "@destiny/core/service/values/work";
import { decodeOutcome, encodeOutcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { EntryWork } from "../../harness/observed-work.ts";
import { MALFORMED, type ModelStore, REFUSED } from "./model-store.ts";
import { ModelWorkLimiter } from "./model-work-limiter.ts";

const NO_ROOM = encodeOutcome({
  ok: false,
  code: OutcomeCode.ServiceFailed,
  text: "too many requests wait for the agreed time; try again later",
});
const OVERLOADED = encodeOutcome({ ok: false, code: OutcomeCode.Overloaded });

/** The times that an operation sees; null if it must wait for them, and "no room" if it cannot wait. */
export type Time = { readonly agreed: number; readonly lease: number } | null | "no room";

/** A request with the operations that have run. */
export interface ModelRun {
  readonly request: Request;
  readonly results: Uint8Array[];
  /** For each result, how many operations of all requests ran before its operation. */
  readonly places: number[];
}

/** Runs the operations of requests on the store, as far as the time and the turns of their identities allow. */
export class ModelRequests {
  readonly workLimiter: ModelWorkLimiter = new ModelWorkLimiter();
  /** The work in the present entry; undefined if the cluster has no limits on work. */
  work: EntryWork | undefined;
  readonly #store: ModelStore;
  #operations = 0;

  constructor(store: ModelStore) {
    this.#store = store;
  }

  /** Runs the operations that have no result. Returns what the next one waits for; null if all have run. */
  proceed(run: ModelRun, time: Time, freeWork = 0): "time" | "turn" | null {
    const { request, results, places } = run;
    const { identity, operations } = request;
    const allowance = this.work === undefined ? Number.POSITIVE_INFINITY : this.workLimiter.begin(identity);
    let awaited: "time" | "turn" | null = null;
    let units = 0;
    for (const operation of operations.slice(results.length)) {
      if (allowance <= 0 || units >= allowance + freeWork) {
        awaited = "turn";
        this.workLimiter.waiting.add(identity);
        break;
      }
      const result = this.#execute(operation, identity, time);
      units += this.#workOf(request, operation, result);
      if (result === null) {
        awaited = "time";
        break;
      }
      results.push(result);
      places.push(this.#operations);
      this.#operations += 1;
    }
    if (units > freeWork) this.workLimiter.charge(identity, units - freeWork);
    return awaited;
  }

  /** Gives every operation a result, because the request has no room to wait. */
  finish(run: ModelRun): void {
    this.proceed(run, "no room");
    while (run.results.length < run.request.operations.length) run.results.push(OVERLOADED);
  }

  #workOf({ digest }: Request, operation: Uint8Array, result: Uint8Array | null): number {
    if (this.work === undefined) return 0;
    const units = this.work(
      digest,
      operation[0] === OperationKind.Receipt ? operation.subarray(1) : operation,
    );
    if (result === null) return units;
    if (operation[0] === OperationKind.Announce) return WORK.attachment + WORK.failure;
    const outcome = decodeOutcome(result);
    return (
      units + (outcome.ok ? WORK.operation + outcome.result.length / WORK.scannedBytesPerUnit : WORK.failure)
    );
  }

  /** The store sees the lease time, and a receipt has the agreed time. */
  #execute(operation: Uint8Array, client: Digest, time: Time): Uint8Array | null {
    const caller = { client, time: time === "no room" ? null : (time?.lease ?? null) };
    if (operation[0] !== OperationKind.Receipt)
      return this.#store.execute(operation, caller) ?? (time === "no room" ? REFUSED : null);
    const inner = operation.subarray(1);
    if (inner[0] !== OperationKind.Command && inner[0] !== OperationKind.Query) return MALFORMED;
    if (time === null) return null;
    if (time === "no room") return NO_ROOM;
    const outcome = this.#store.execute(inner, caller);
    const stamp = { operation: digestOf(inner), time: time.agreed };
    return outcome && encodeOutcome({ ...decodeOutcome(outcome), stamp });
  }
}
