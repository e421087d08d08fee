import { HEARTBEAT } from "@destiny/core/wire/clients/client-link";
import type { Line } from "./line.ts";
import type { RequestWriter } from "./request-writer.ts";

const TICK_MILLIS = 2000;
/** A connection that sends nothing else sends a heartbeat so often. Replicas close a silent one after a minute. */
const IDLE_MILLIS_MAX = 20_000;
const IDLE_TICKS_MAX = 10;
/** If nothing arrives after a message, a heartbeat follows at the one tick, and the connection fails at the other. */
const SILENT_TICKS = { heartbeat: 2, failure: 9 } as const;

/**
 * Sends a connection's heartbeats, which the replica echoes, and fails a silent connection. Silence is counted
 * in ticks rather than by the clock, so that a pause of this process does not count against the replica. Nor
 * does the time in which the line's clock stands.
 */
export class Heartbeat {
  readonly #timer: NodeJS.Timeout;
  readonly #line: Pick<Line, "stoodMillis">;
  /** The time for which the line's clock had stood when the silence began, and the ticks left out since. */
  #stoodMillis = 0;
  /** Ticks since anything was sent. */
  #idleTicks = 0;
  /** Ticks since the first message that no data has followed; null if there is none. */
  #silentTicks: number | null = null;

  constructor(
    writer: Pick<RequestWriter, "write">,
    fail: (error: Error) => void,
    line: Pick<Line, "stoodMillis">,
    millis: number = TICK_MILLIS,
  ) {
    this.#line = line;
    const idleTicksMax = Math.min(Math.floor(IDLE_MILLIS_MAX / millis), IDLE_TICKS_MAX);
    this.#timer = setInterval(() => {
      this.#idleTicks += 1;
      const isExcused = this.#silentTicks !== null && line.stoodMillis >= this.#stoodMillis + millis;
      if (isExcused) this.#stoodMillis += millis;
      else if (this.#silentTicks !== null) this.#silentTicks += 1;
      if (this.#silentTicks === SILENT_TICKS.failure) return fail(new Error("the replica is silent"));
      if (this.#silentTicks !== SILENT_TICKS.heartbeat && this.#idleTicks < idleTicksMax) return;
      writer.write(HEARTBEAT);
      this.#idleTicks = 0;
      this.#awaitData(SILENT_TICKS.heartbeat);
    }, millis);
  }

  onSent(): void {
    this.#idleTicks = 0;
    this.#awaitData(0);
  }

  onData(): void {
    this.#silentTicks = null;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #awaitData(ticks: number): void {
    if (this.#silentTicks !== null) return;
    this.#silentTicks = ticks;
    this.#stoodMillis = this.#line.stoodMillis;
  }
}
