import type { Registry } from "@prometheus-io/client";
import { type Buckets, registerHistogram } from "../metrics/plain-histogram.ts";
import { labelsOf, registerSampled } from "../metrics/sampled-metric.ts";
import type { Call } from "./call.ts";
import { Status } from "./errors.ts";
import { grpcPathOf } from "./method-names.ts";

const Code = { OK: 0, Canceled: 1, DeadlineExceeded: 4, ...Status } as const;
const LABELS = ["grpc_service", "grpc_method", "grpc_type"];
/** etcd's buckets, in seconds. */
const BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** The seconds in each unit of the header `grpc-timeout`. */
const UNITS: Readonly<Record<string, number>> = { H: 3_600, M: 60, S: 1, m: 1e-3, u: 1e-6, n: 1e-9 };
/** A call's time begins earlier at its client, so a call that is cancelled after this part has timed out. */
const TIMEOUT_RATIO = 0.9;
/** These calls last until another client lets go. Their times would set off etcd's alert for slow requests. */
const UNTIMED_PATHS = ["Lock/Lock", "Election/Campaign"].map(grpcPathOf);

export type CallType = "unary" | "server_stream" | "bidi_stream";

interface Series {
  readonly labels: readonly string[];
  started: number;
  /** The ended calls by their status. */
  readonly handled: number[];
  readonly seconds: Buckets | undefined;
}

/** Counts and times the calls of each method, over gRPC and as JSON. */
export class CallMetrics {
  readonly #series = new Map<string, Series>();
  readonly #addBuckets: ReturnType<typeof registerHistogram>;

  constructor(registry: Registry) {
    const all = (): Series[] => [...this.#series.values()];
    registerSampled(
      registry,
      { name: "grpc_server_started_total", help: "Calls begun", type: "counter", labelNames: LABELS },
      () => all().map(({ started, labels }) => [started, ...labels]),
    );
    const labelNames = ["grpc_code", ...LABELS];
    // Every status has a series from the start, because a rate misses what a series begins with.
    registerSampled(
      registry,
      { name: "grpc_server_handled_total", help: "Calls ended", type: "counter", labelNames },
      () =>
        all().flatMap(({ handled, labels }) =>
          Object.entries(Code).map(([name, code]) => [handled[code] ?? 0, name, ...labels] as const),
        ),
    );
    const name = "grpc_server_handling_seconds";
    const help = "Time from a call's headers to the end of its response";
    this.#addBuckets = registerHistogram(registry, { name, help, bounds: BOUNDS, labelNames: LABELS });
  }

  /** Adds the method at a path of gRPC. */
  add(path: string, type: CallType): void {
    const labels = [...path.split("/").slice(1), type];
    const seconds = UNTIMED_PATHS.includes(path) ? undefined : this.#addBuckets(labelsOf(LABELS, labels));
    this.#series.set(path, { labels, started: 0, handled: [], seconds });
  }

  /** Follows a call to its end. Other paths than those of `add` are ignored, so a client can add no series. */
  follow(call: Call, path: string): void {
    const series = this.#series.get(path);
    if (series === undefined) return;
    const began = performance.now();
    series.started += 1;
    call.onClose(() => {
      const seconds = (performance.now() - began) / 1_000;
      const code = call.status ?? codeOfCancelled(call, seconds);
      series.handled[code] = (series.handled[code] ?? 0) + 1;
      series.seconds?.add(seconds);
    });
  }
}

function codeOfCancelled({ headers }: Call, seconds: number): number {
  const timeout = String(headers["grpc-timeout"]);
  const allowed = Number(timeout.slice(0, -1)) * (UNITS[timeout.slice(-1)] ?? Number.NaN);
  return seconds >= TIMEOUT_RATIO * allowed ? Code.DeadlineExceeded : Code.Canceled;
}
