import type { Calls } from "@destiny/client/calls/calls";
import { CONNECT_DEFAULTS } from "@destiny/client/calls/connect-options";
import type { Random } from "@destiny/core/kernel/random";
import { asError } from "@destiny/core/kernel/thrown";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { VirtualTiming } from "./virtual-timing.ts";

const KEYS = 1_000;
const BURST_VALUE_BYTES = 100_000;
const PAUSE_AFTER_ERROR_MILLIS = 100;

/** The puts that one client has made at once. `seconds` is absent until all have ended. */
export interface Burst {
  readonly puts: number;
  acknowledged: number;
  failed: number;
  seconds?: number;
}

/** Callers that put values, and their results. */
export class PutLoad {
  /** The end and the latency of each acknowledged put outside bursts, in milliseconds. */
  readonly puts: { readonly at: number; readonly took: number }[] = [];
  /** The number of failed puts outside bursts, by the error's name. */
  readonly errors: Record<string, number> = {};
  readonly #timing: VirtualTiming;
  readonly #random: Random;
  #isOffering = false;

  constructor(timing: VirtualTiming, random: Random) {
    this.#timing = timing;
    this.#random = random;
  }

  /** Puts one value after the other, until {@link offer} is called. */
  async loop(connection: Calls, bytes: number): Promise<void> {
    while (!this.#isOffering) {
      if (await this.#countedPut(connection, bytes)) continue;
      await new Promise<void>((resolve) => this.#timing.after(PAUSE_AFTER_ERROR_MILLIS, resolve));
    }
  }

  /** Begins puts by the clock, whatever becomes of earlier ones. */
  offer(connections: readonly Calls[], perSecond: number, bytes: number): void {
    this.#isOffering = true;
    for (const connection of connections) void this.#countedPut(connection, bytes);
    this.#timing.after((1_000 * connections.length) / perSecond, () =>
      this.offer(connections, perSecond, bytes),
    );
  }

  /** Puts this many bytes at once. The result changes as the puts end. */
  burst(connection: Calls, bytes: number): Burst {
    const began = this.#timing.runningMillis();
    const burst: Burst = { puts: Math.ceil(bytes / BURST_VALUE_BYTES), acknowledged: 0, failed: 0 };
    const end = (result: "acknowledged" | "failed"): void => {
      burst[result] += 1;
      if (burst.acknowledged + burst.failed === burst.puts)
        burst.seconds = Math.round(this.#timing.runningMillis() - began) / 1_000;
    };
    for (let index = 0; index < burst.puts; index += 1)
      this.#put(connection, `b${index}`, BURST_VALUE_BYTES).then(
        () => end("acknowledged"),
        () => end("failed"),
      );
    return burst;
  }

  /** Returns whether the put was acknowledged. */
  async #countedPut(connection: Calls, bytes: number): Promise<boolean> {
    const timing = this.#timing;
    const began = timing.runningMillis();
    try {
      await this.#put(connection, `k${this.#random.below(KEYS)}`, bytes);
      this.puts.push({ at: timing.runningMillis(), took: timing.runningMillis() - began });
      return true;
    } catch (error) {
      const { name } = asError(error);
      this.errors[name] = (this.errors[name] ?? 0) + 1;
      return false;
    }
  }

  #put(connection: Calls, key: string, bytes: number): Promise<unknown> {
    // Values differ, or a state transfer would find nothing to fetch.
    const value = new Uint8Array(bytes).fill(this.#random.below(256));
    const operation = encodeOperation(OperationKind.Command, encodePut(key, value));
    return connection.execute(operation, {
      deadlineMillis: CONNECT_DEFAULTS.deadlineMillis,
      resultBytesMax: 1,
    });
  }
}
