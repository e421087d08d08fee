import type { Metric, Registry } from "@prometheus-io/client";

interface Description {
  readonly name: string;
  readonly help: string;
  readonly type: "counter" | "gauge";
  readonly labelNames: readonly string[];
}

/** Gives the values of labels their names. */
export function labelsOf(names: readonly string[], values: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.map((name, index) => [name, values[index] ?? ""]));
}

/** Registers a metric whose samples are read at each scrape. Unlike the library's, it may have no sample. */
export function registerSampled(
  registry: Registry,
  description: Description,
  read: () => readonly (readonly [value: number, ...labels: string[]])[],
): void {
  const get = async (): Promise<object> => ({
    ...description,
    values: read().map(([value, ...labels]) => ({ value, labels: labelsOf(description.labelNames, labels) })),
  });
  // A registry reads only these members of a metric.
  registry.registerMetric({ ...description, get } as unknown as Metric);
}
