import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { OperationKind } from "@destiny/core/service/operation";
import { decodeOutcome, encodeOutcome } from "@destiny/core/wire/reply";
import type { Request } from "@destiny/core/wire/request";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { MALFORMED, type ModelStore } from "./model-store.ts";
import { u48, viewOf } from "./read-bytes.ts";

const READING = 3;
const READING_BYTES = 13;

/** The default of the parameter `clockTolerance`, which plans do not change. */
export const TOLERANCE_MILLIS = 1_000;

/** A request with the operations that have run. */
export interface ModelRun {
  readonly request: Request;
  readonly results: Uint8Array[];
  /** For each result, how many operations of all requests ran before its operation. */
  readonly places: number[];
}

interface Waiting extends ModelRun {
  /** The first round that began after the request was ordered. */
  readonly round: number;
  /** Whether the next operation has asked for the time. It is not tried again without one, though it might no longer ask. */
  hasAsked: boolean;
}

export interface ModelTimeOptions {
  /** By replica; empty in a cluster without agreed time. */
  readonly hostKeys: readonly Digest[];
  /** f + 1. */
  readonly readingsNeeded: number;
}

/** When each operation runs and which time it sees, restated from docs/adr/agreed-time.md. Plans stay below the limits on what may wait. */
export class ModelTime {
  readonly counts: Record<"time rounds" | "deferred requests", number> = {
    "time rounds": 0,
    "deferred requests": 0,
  };
  now = 0;
  round = 1;
  readonly #store: ModelStore;
  #options: ModelTimeOptions;
  readonly #readings = new Map<ReplicaId, number>();
  /** The timestamp of each host's last reading. */
  readonly #timestamps = new Map<Digest, number>();
  #waiting: Waiting[] = [];
  /** Whether a request of the present entry has begun the round. */
  #isRoundNew = false;
  #operations = 0;

  constructor(store: ModelStore, options: ModelTimeOptions) {
    this.#store = store;
    this.#options = options;
  }

  /** Whether no request and no scheduled command waits. */
  get isIdle(): boolean {
    return this.#waiting.length === 0 && this.#store.scheduled === 0;
  }

  /** Requests that wait for the time. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Begins an epoch. If any reading has executed, the readings and their timestamps are forgotten, and a round begins. */
  enterEpoch(options: ModelTimeOptions): void {
    this.#options = options;
    this.#isRoundNew = false;
    if (this.#timestamps.size > 0) this.#beginRound();
    this.#timestamps.clear();
  }

  /** The timestamp of a client's newest deferred request; 0 if it has none. */
  lastDeferred(client: Digest): number {
    return this.#waiting.findLast(({ request }) => request.client === client)?.request.timestamp ?? 0;
  }

  isReading({ client, operations }: Request): boolean {
    const [operation] = operations;
    const hasForm =
      operations.length === 1 && operation?.length === READING_BYTES && operation[0] === READING;
    return hasForm && this.#options.hostKeys.includes(client);
  }

  /** Executes a request for which {@link isReading} holds. */
  read({ client, timestamp, operations: [operation = MALFORMED] }: Request): void {
    if (timestamp <= (this.#timestamps.get(client) ?? 0)) return;
    this.#timestamps.set(client, timestamp);
    const [round, clock] = [u48(viewOf(operation), 1), u48(viewOf(operation), 7)];
    const isWanted = this.#waiting.length > 0 || clock >= this.#store.due;
    if (round === this.round && isWanted) this.#readings.set(this.#options.hostKeys.indexOf(client), clock);
  }

  /** Runs a new request. Returns null if the request is deferred. */
  run(request: Request): ModelRun | null {
    const run: ModelRun = { request, results: [], places: [] };
    const isFirst = this.lastDeferred(request.client) === 0;
    if (isFirst && this.#proceed(run, null)) return run;
    if (this.#waiting.length === 0) {
      this.#beginRound();
      this.#isRoundNew = true;
    }
    this.#waiting.push({ ...run, round: this.#isRoundNew ? this.round : this.round + 1, hasAsked: isFirst });
    this.counts["deferred requests"] += 1;
    return null;
  }

  /** Ends an entry. Returns the deferred requests that end in the entry. */
  endEntry(): readonly ModelRun[] {
    this.#isRoundNew = false;
    const agreed = this.#agreement();
    if (agreed === null) return [];
    const { round } = this;
    this.now = Math.max(this.now, agreed);
    this.counts["time rounds"] += 1;
    this.#beginRound();
    this.#store.runScheduled(this.now);
    const all = this.#waiting;
    this.#waiting = [];
    return all.filter((waiting) => {
      const isFirst = this.lastDeferred(waiting.request.client) === 0;
      const time = waiting.round <= round ? this.now : null;
      if (isFirst && (time !== null || !waiting.hasAsked) && this.#proceed(waiting, time)) return true;
      this.#waiting.push({ ...waiting, hasAsked: isFirst });
      return false;
    });
  }

  #beginRound(): void {
    this.round += 1;
    this.#readings.clear();
  }

  /** The highest reading that has enough readings at most the tolerance above it, itself included. */
  #agreement(): number | null {
    const readings = [...this.#readings.values()];
    const support = (lowest: number): number =>
      readings.filter((other) => other >= lowest && other <= lowest + TOLERANCE_MILLIS).length;
    const agreed = readings.filter((reading) => support(reading) >= this.#options.readingsNeeded);
    return agreed.length === 0 ? null : Math.max(...agreed);
  }

  /** Runs operations until one needs a time and has none. Returns whether all have run. */
  #proceed({ request, results, places }: ModelRun, time: number | null): boolean {
    for (const operation of request.operations.slice(results.length)) {
      const result = this.#execute(operation, request.client, time);
      if (result === null) return false;
      results.push(result);
      places.push(this.#operations);
      this.#operations += 1;
    }
    return true;
  }

  #execute(operation: Uint8Array, client: Digest, time: number | null): Uint8Array | null {
    if (operation[0] !== OperationKind.Receipt) return this.#store.execute(operation, { client, time });
    const inner = operation.subarray(1);
    if (inner[0] !== OperationKind.Command && inner[0] !== OperationKind.Query) return MALFORMED;
    if (time === null) return null;
    const outcome = this.#store.execute(inner, { client, time });
    return (
      outcome && encodeOutcome({ ...decodeOutcome(outcome), stamp: { operation: digestOf(inner), time } })
    );
  }
}
