import type { Digest } from "@destiny/core/kernel/ids";
import type { RunObserver } from "@destiny/core/replica/base/request-observer";
import { coarse, type ReplyTimes } from "@destiny/core/wire/clients/reply-times";

/** What the stopwatches of one replica share. */
export interface StopwatchHost {
  /** In milliseconds. */
  now(): number;
  /** The stopwatch whose calls are running. */
  running: CallStopwatch | undefined;
}

/** The times of one request, or of one read, at this replica. The clock is not read for each of its calls. */
export class CallStopwatch implements RunObserver {
  /** When the client first asked for a credit, or else when the request arrived here, if it has. */
  readonly arrivedAt: number | undefined;
  readonly createdAt: number;
  takenAt: number | undefined;
  orderedAt: number | undefined;
  finishedAt: number | undefined;
  caller: Digest = "";
  readonly #host: StopwatchHost;
  #count = 1;
  #runningSince = 0;
  #runMillis = 0;
  #longRuns: Map<string, number> | undefined;
  #longCount = 0;
  #longMillis = 0;

  constructor(host: StopwatchHost, createdAt: number, arrivedAt: number | undefined) {
    this.#host = host;
    this.createdAt = createdAt;
    this.arrivedAt = arrivedAt;
  }

  /** Whether several calls share the time of the runs. */
  get isShared(): boolean {
    return this.#count > 1;
  }

  onRunning(caller: Digest, count: number): void {
    this.caller = caller;
    this.#count = count;
    this.#runningSince = this.#host.now();
    this.orderedAt ??= this.#runningSince;
    this.#host.running = this;
  }

  onStopped(): void {
    this.finishedAt = this.#host.now();
    this.#runMillis += this.finishedAt - this.#runningSince;
    this.#host.running = undefined;
  }

  /** Equal calls have one id, and get the longest of their runs. A run that is discarded has not ended its call. */
  addLongRun(callId: string, millis: number, hasEnded: boolean): void {
    this.#longRuns ??= new Map();
    this.#longRuns.set(callId, Math.max(coarse(millis), this.#longRuns.get(callId) ?? 0));
    this.#longMillis += millis;
    if (hasEnded) this.#longCount += 1;
  }

  /** The times of an answer that leaves now; undefined if the calls have not run while the stopwatch existed. */
  times(): ReplyTimes | undefined {
    const { arrivedAt, orderedAt, finishedAt } = this;
    if (orderedAt === undefined || finishedAt === undefined) return undefined;
    const execution = finishedAt - orderedAt;
    const takenAt = this.takenAt ?? this.createdAt;
    const shortCount = this.#count - this.#longCount;
    return {
      admission: arrivedAt === undefined ? undefined : coarse(takenAt - arrivedAt),
      order: arrivedAt === undefined ? undefined : coarse(this.#host.now() - takenAt - execution),
      execution: coarse(execution),
      run: shortCount > 0 ? coarse((this.#runMillis - this.#longMillis) / shortCount) : 0,
      longRuns: this.#longRuns,
    };
  }
}
