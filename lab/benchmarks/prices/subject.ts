// Measures the calls of one case.
import { readFileSync, writeFileSync } from "node:fs";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { runInThisContext } from "node:vm";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { LIMITS } from "@destiny/core/wire/limits";
import type { Ending, Execute } from "./build.ts";
import type { Case } from "./case.ts";
import { HELPERS } from "./operands.ts";

/** Processor time and memory. */
export interface Cost {
  readonly millis: number;
  readonly megabytes: number;
}

/** The cost of a whole call. */
export interface Measured extends Cost {
  readonly end: "returned" | "threw" | "reached the limit" | "was stopped" | "crashed" | "had no operands";
  /** The call's count, unless its process has ended. */
  readonly steps?: number;
  /** What the results keep alive, also in the young generation. */
  readonly keptMegabytes?: number;
  /** The part of the limit that the call has used without size steps. */
  readonly plainShare?: number;
}

/** The least factor by which a count of steps exceeds a cost. A step stands for 10 ns or 2.7 bytes. */
export function excessOf({
  steps = 0,
  millis,
  megabytes,
  keptMegabytes = 0,
}: Cost & Pick<Measured, "steps" | "keptMegabytes">): number {
  return steps / Math.max(1e5 * millis, (1e6 * Math.max(megabytes, keptMegabytes)) / 2.7);
}

const collect = globalThis.gc as (options?: { type: "minor" }) => void;

function processorMillis(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function heapMegabytes(): number {
  const heap = getHeapStatistics();
  return (heap.used_heap_size + heap.external_memory) / 1e6;
}

/** Without the young generation, which a busy replica has filled anyway. */
function peakMegabytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  const peak = Number(/VmHWM:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))?.[1]);
  return (1024 * peak - (young?.physical_space_size ?? 0)) / 1e6;
}

function encode(name: string, args: unknown, kind: number = OperationKind.Command): Uint8Array {
  return Buffer.from(String.fromCharCode(kind) + JSON.stringify([name, args]));
}

/** A case in a loaded program. */
export class Subject {
  readonly source: Case;
  readonly #at: number;
  readonly #start: () => Execute;
  #execute: Execute | undefined;
  #request: Uint8Array | undefined;

  constructor(source: Case, at: number, start: () => Execute) {
    this.source = source;
    this.#at = at;
    this.#start = start;
  }

  /** Makes operands of this size, and returns whether the limits have allowed that. */
  prepare(size: number): boolean {
    process.send?.({ size });
    this.#execute = this.#start();
    const { input } = this.source;
    if (input !== undefined) {
      const argument = runInThisContext(`(N) => { ${HELPERS} return ${input.argument} }`)(size);
      this.#request = encode(`check${this.#at}`, argument);
      if (this.#request.length > LIMITS.operationBytesMax) return false;
    }
    return this.#execute(encode("prepare", [this.#at, size])).outcome?.ok === true;
  }

  /** Runs the prepared case. */
  run(repetitions: number): Ending {
    const own = this.source.isQuery
      ? encode("read", repetitions, OperationKind.Query)
      : encode("run", repetitions);
    return (this.#execute as Execute)(this.#request ?? own);
  }

  /** The steps of a call. Null if the call reaches a limit. */
  count(size: number, repetitions: number): Pick<Ending, "steps"> | null {
    if (!this.prepare(size)) return null;
    const { isAtLimit, steps } = this.run(repetitions);
    return isAtLimit ? null : { steps };
  }

  /** A short run, whose memory includes its garbage. */
  sample(repetitions: number): Cost & Ending {
    const heap = heapMegabytes();
    const processor = processorMillis();
    const start = performance.now();
    const ending = this.run(repetitions);
    // The clock includes other processes, and the processor time includes V8's compiler threads.
    const millis = Math.min(performance.now() - start, processorMillis() - processor);
    return { ...ending, millis, megabytes: Math.max(0, heapMegabytes() - heap) };
  }

  /** A short run, with the memory that its results keep alive. */
  sampleKept(repetitions: number): Cost & Ending {
    this.run(0);
    collect({ type: "minor" });
    const heap = heapMegabytes();
    const sample = this.sample(repetitions);
    collect({ type: "minor" });
    return { ...sample, megabytes: heapMegabytes() - heap };
  }

  /** A whole call, with the growth of the process's peak memory. */
  measure(size: number, repetitions: number): Measured {
    if (heapMegabytes() > 120) collect();
    if (!this.prepare(size)) return { millis: 0, megabytes: 0, end: "had no operands" };
    process.send?.({ size });
    // Makes Linux forget the peak so far.
    writeFileSync("/proc/self/clear_refs", "5");
    collect({ type: "minor" });
    const heap = heapMegabytes();
    const peak = peakMegabytes();
    const start = processorMillis();
    const clock = performance.now();
    const { isAtLimit, outcome, steps, plainShare } = this.run(repetitions);
    const elapsed = performance.now() - clock;
    const used = processorMillis() - start;
    const grown = peakMegabytes() - peak;
    collect({ type: "minor" });
    // During a short call, V8's threads may still compile for earlier calls.
    const cost = {
      millis: used < 100 ? Math.min(used, elapsed) : used,
      megabytes: Math.max(0, grown),
      keptMegabytes: heapMegabytes() - heap,
      steps,
      plainShare,
    };
    if (isAtLimit) return { ...cost, end: "reached the limit" };
    return { ...cost, end: outcome?.ok ? "returned" : "threw" };
  }
}
