import { collectDefaultMetrics, Gauge, type Registry } from "prom-client";

/**
 * The period of the timer that measures the event loop's lag. With prom-client's 10 ms, that timer wakes a
 * replica more often than all its other work when it serves one client.
 */
const LAG_PERIOD_MILLIS = 100;
/** The gauges that prom-client sets to the time between two runs of that timer. */
const LAG_GAUGE = /^nodejs_eventloop_lag_(min|max|mean|p\d+)_seconds$/;

/**
 * Adds prom-client's metrics of the process. The library names three gauges `…_total`, a suffix that
 * Prometheus reserves for counters. They are declared as untyped, so that they can keep their names.
 */
export function addProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LAG_PERIOD_MILLIS });
  for (const metric of registry.getMetricsAsArray()) {
    if (!(metric instanceof Gauge)) continue;
    if (metric.name.endsWith("_total")) Object.assign(metric, { type: "untyped" });
    if (LAG_GAUGE.test(metric.name)) subtractPeriod(metric);
  }
}

/**
 * Makes a gauge show only how late the timer was, so that an alert's threshold does not depend on the period.
 */
function subtractPeriod(gauge: Gauge): void {
  const set = gauge.set.bind(gauge);
  Object.assign(gauge, {
    set: (labels: Record<string, string>, seconds: number) =>
      set(labels, Math.max(0, seconds - LAG_PERIOD_MILLIS / 1_000)),
  });
}
