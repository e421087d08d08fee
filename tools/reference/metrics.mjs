// Generates the reference of metrics from the registry that a replica serves.
import { Registry } from "prom-client";
import { code, escaped, table } from "./markdown.mjs";
import { load } from "./sources.mjs";

/** The paragraphs of the page. */
export async function metricsPage() {
  const { createMetrics } = await load("node/observability/metrics");
  const registry = new Registry();
  createMetrics({ processMetrics: false, registry });
  const rows = registry
    .getMetricsAsArray()
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, labelNames, help }) => [
      code(name),
      type,
      labelNames.map(code).join(", "),
      escaped(help),
    ]);
  return [
    "# Metrics",
    "`GET /metrics` returns these metrics, and the usual `process_…` and `nodejs_…` metrics of a Node process. " +
      "[Monitoring](../monitoring.md#metrics) says on which to set alerts.",
    table(["Metric", "Type", "Labels", "Meaning"], rows),
  ];
}
