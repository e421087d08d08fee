import type { ReplicaLive, Sample } from "@destiny/node/live/live-report";

type Column = readonly (number | null)[];

/** Columns of the charts, one value for each of the last seconds; null where nobody remembers any. */
export interface Series {
  /** Commands executed, by the replica that coordinated them. */
  readonly commands: readonly Column[];
  readonly p50: Column;
  readonly p99: Column;
}

/** Two minutes. */
export const SECONDS = 120;
const SPAN_MIN = 30;

/**
 * What replicas measured each second, as one cluster. All execute the same commands, so whoever executed the
 * middle number of them is right: one that catches up counts many at once. Each measures the latency of the
 * batches that it coordinates.
 */
export function seriesOf(
  replicas: readonly Pick<ReplicaLive, "samples">[],
  { at, n }: { readonly at: number; readonly n: number },
): Series {
  const bySecond = new Map<number, Sample[]>();
  for (const { samples } of replicas) {
    for (const sample of samples) {
      const others = bySecond.get(sample.second);
      if (others === undefined) bySecond.set(sample.second, [sample]);
      else others.push(sample);
    }
  }
  // The present second is not over.
  const last = Math.floor(at / 1_000) - 1;
  const seconds = Array.from(
    { length: SECONDS },
    (_, index) => bySecond.get(last - SECONDS + 1 + index) ?? [],
  );
  const counts = seconds.map((samples) => middle(samples, ({ commands }) => sum(commands))?.commands ?? null);
  return {
    commands: Array.from({ length: n }, (_, id) => counts.map((each) => each && (each[id] ?? 0))),
    p50: seconds.map((samples) => {
      return middle(
        samples.flatMap(({ p50 }) => p50 ?? []),
        (value) => value,
      );
    }),
    p99: seconds.map((samples) => highest(samples.flatMap(({ p99 }) => p99 ?? []))),
  };
}

/** How many seconds back a chart goes that shows all there is, in tens. */
export function spanOf(columns: readonly Column[]): number {
  const known = columns.map((column) => column.findIndex((value) => value !== null));
  const first = Math.min(SECONDS, ...known.filter((index) => index >= 0));
  return Math.max(SPAN_MIN, Math.ceil((SECONDS - first) / 10) * 10);
}

/** Each column with those before it added: the upper edges of areas on top of each other. */
export function stack(columns: readonly Column[]): readonly Column[] {
  const edges: Column[] = [];
  for (const column of columns) {
    const below = edges.at(-1);
    edges.push(column.map((value, index) => (value === null ? null : value + (below?.[index] ?? 0))));
  }
  return edges;
}

function sum(values: readonly number[]): number {
  return values.reduce((all, each) => all + each, 0);
}

/** The middle one; of two, the lower. */
function middle<T>(items: readonly T[], by: (item: T) => number): T | null {
  return [...items].sort((a, b) => by(a) - by(b))[Math.floor((items.length - 1) / 2)] ?? null;
}

function highest(values: readonly number[]): number | null {
  return values.length === 0 ? null : Math.max(...values);
}
