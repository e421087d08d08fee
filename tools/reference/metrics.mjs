// Generates the reference of metrics from the registries that a replica and a gateway serve.
import { Registry } from "@prometheus-io/client";
import { code, escaped, table } from "./markdown.mjs";
import { load } from "./sources.mjs";

/** The paragraphs of the page. */
export async function metricsPage() {
  const { createMetrics } = await load("node/observability/metrics");
  const registry = new Registry();
  createMetrics({ processMetrics: false, registry });
  const { EtcdMetrics } = await load("gateway/etcd/metrics");
  return [
    "# Metrics",
    "`GET /metrics` of a replica returns these metrics, and the usual `process_…` and `nodejs_…` metrics of a Node process. " +
      "[Monitoring](../monitoring.md#metrics) says on which to set alerts.",
    tableOf(registry),
    "## The gateway",
    "`destiny gateway` has the metrics of its process, `destiny_http_seconds`, and `destiny_http_streams` for its open HTTP streams and waits for locks. At `--listen-metrics-urls`, `destiny_gateway_ready` is 1 if `/readyz` answers 200; that probe takes a slot. With TLS, `destiny_certificate_expiry_timestamp_seconds` says for each `flag` when the first certificate of its file expires. With `--etcd` it also has:",
    tableOf(new EtcdMetrics({}).registry),
  ];
}

function tableOf(registry) {
  const rows = registry
    .getMetricsAsArray()
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, labelNames, help }) => [
      code(name),
      type,
      labelNames.map(code).join(", "),
      escaped(help),
    ]);
  return table(["Metric", "Type", "Labels", "Meaning"], rows);
}
