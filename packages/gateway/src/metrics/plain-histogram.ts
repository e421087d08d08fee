import type { Metric, Registry } from "@prometheus-io/client";

type Labels = Readonly<Record<string, string | number>>;

/** The counts of a histogram for one set of labels. */
export class Buckets {
  readonly #bounds: readonly number[];
  /**
   * For each bound, the values above the previous bound and up to this one. The last count is of larger
   * values.
   */
  readonly #counts: number[];
  #sum = 0;

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = new Array<number>(bounds.length + 1).fill(0);
  }

  add(value: number): void {
    let index = 0;
    while (index < this.#bounds.length && value > (this.#bounds[index] as number)) index += 1;
    this.#counts[index] = (this.#counts[index] as number) + 1;
    this.#sum += value;
  }

  /** The samples that Prometheus expects: cumulative counts, the sum and the number of values. */
  samples(name: string, labels: Labels): object[] {
    let total = 0;
    const buckets = this.#counts.map((count, index) => {
      total += count;
      const le = this.#bounds[index] ?? "+Inf";
      return { metricName: `${name}_bucket`, labels: { le, ...labels }, value: total };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: this.#sum },
      { metricName: `${name}_count`, labels, value: total },
    ];
  }
}

interface HistogramOptions {
  readonly name: string;
  readonly help: string;
  /** The upper bounds of the buckets, in ascending order. */
  readonly bounds: readonly number[];
  readonly labelNames?: readonly string[];
}

/**
 * Registers a histogram that records a value by two additions, and returns a function that adds the buckets
 * for one set of labels. The histogram of the library validates and hashes the labels for every value.
 */
export function registerHistogram(
  registry: Registry,
  options: HistogramOptions,
): (labels?: Labels) => Buckets {
  const { name, help, bounds, labelNames = [] } = options;
  const series = new Map<Buckets, Labels>();
  const description = { name, help, labelNames, type: "histogram", aggregator: "sum" };
  const get = async (): Promise<object> => ({
    ...description,
    values: [...series].flatMap(([buckets, labels]) => buckets.samples(name, labels)),
  });
  // A registry reads only these members of a metric.
  registry.registerMetric({ ...description, get } as unknown as Metric);
  return (labels = {}) => {
    const buckets = new Buckets(bounds);
    series.set(buckets, labels);
    return buckets;
  };
}
