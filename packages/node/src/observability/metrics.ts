import { PROCESS_READS } from "@destiny/client/reads/process-reads";
import { ReadCounts } from "@destiny/core/replica/base/read-plan";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { type Buckets, registerHistogram } from "@destiny/gateway/metrics/plain-histogram";
import { registerSampled } from "@destiny/gateway/metrics/sampled-metric";
import type {
  FunctionStatistics,
  FunctionTotals,
} from "@destiny/runtime/determinism/output/function-statistics";
import { Counter, collectDefaultMetrics, Gauge, Registry } from "@prometheus-io/client";
import type { HostRecorder } from "./host-recorder.ts";
import type { Reading } from "./replica-readings.ts";
import { TIMED_EVERY } from "./sampled-timer.ts";
import { type MetricsSource, Samples } from "./samples.ts";

/**
 * The period of the timers that measure the event loop. With the library's 10 ms, a timer wakes a
 * replica more often than all its other work when it serves one client.
 */
const LAG_PERIOD_MILLIS = 100;
/** The gauges that the library sets to the time between two runs of such a timer. */
const LAG_GAUGE = /^nodejs_eventloop_lag_(min|max|mean|p\d+)_seconds$/;

const FUNCTION_COUNTERS: readonly Reading<FunctionTotals>[] = [
  [
    "calls_total",
    "Calls of a command or query that this replica has run in this epoch",
    ({ calls }) => calls,
  ],
  ["failures_total", "Calls of the function that have failed or were refused", ({ failed }) => failed],
  ["seconds_total", "Time for which the function has run", ({ millis }) => millis / 1_000],
  ["rows_read_total", "Entries of collections that the function has read", ({ rowsRead }) => rowsRead],
];

/** Histogram buckets in seconds, from the time of a fast signature to that of a very slow disk write. */
const TIME_BUCKETS = [0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 1, 5];
/** Histogram buckets for the size of a batch, in bytes. */
const BATCH_BUCKETS = [512, 4_096, 16_384, 65_536, 131_072, 262_144, 524_288, 1_048_576, 2_097_152];
/** Histogram buckets for the number of records in one group commit. */
const GROUP_BUCKETS = [1, 2, 4, 8, 16, 32, 64, 128, 256, 1_024];

const GATEWAY_READS = { name: "destiny_reads_total", help: "Reads of the gateway in this process" };
const CLIENT_READS = {
  name: "destiny_client_reads_total",
  help: "Reads that clients tried here without a slot",
};

const REFUSAL_LABELS: ReadonlyMap<number, string> = new Map(
  Object.entries(RefusalCode).map(([name, code]) => [code, name]),
);

/** The metrics of a replica. Recording an event costs well under a microsecond. */
export interface Metrics extends HostRecorder {
  /** Records a response of the gateway. */
  httpAnswered(method: string, status: number, seconds: number): void;
  /** Sets the source from which every scrape reads the current state. */
  watch(source: () => MetricsSource): void;
  /** All metrics, in the text format of Prometheus. */
  text(): Promise<string>;
  readonly contentType: string;
}

interface MetricsOptions {
  /** Whether to add memory, processor time and event-loop lag of the process. */
  readonly processMetrics: boolean;
  /** Where the metrics are registered; a new registry by default. */
  readonly registry?: Registry;
  readonly functions?: FunctionStatistics | undefined;
}

/** Makes the metrics of one replica. */
export function createMetrics(options: MetricsOptions): Metrics {
  const { registry = new Registry() } = options;
  if (options.processMetrics) addProcessMetrics(registry);
  const samples = new Samples(registry);
  let source: (() => MetricsSource) | undefined;
  const readCounts = new ReadCounts();
  registerReads(registry, GATEWAY_READS, PROCESS_READS);
  registerReads(registry, CLIENT_READS, readCounts);
  addFunctionMetrics(registry, options.functions);
  return {
    readCounts,
    ...spanRecorders(registry),
    ...httpRecorder(registry),
    ...refusalRecorder(registry),
    watch(watched) {
      source = watched;
    },
    text() {
      if (source !== undefined) samples.take(source());
      return registry.metrics();
    },
    contentType: registry.contentType,
  };
}

/** The metrics of `destiny gateway`. */
export type GatewayMetrics = Pick<Metrics, "httpAnswered" | "text"> & {
  readonly messagePosted: (channel: string, outcome: string) => void;
};

/** Makes the metrics of `destiny gateway`: those of its HTTP responses and streams, certificates and process. */
export function createGatewayMetrics(
  openStreams: () => number,
  expiries: () => [flag: string, seconds: number][],
): GatewayMetrics {
  const registry = new Registry();
  const help = "Open HTTP streams of events and watches, and waits for locks";
  registerSampled(registry, { name: "destiny_http_streams", help, type: "gauge", labelNames: [] }, () => [
    [openStreams()],
  ]);
  const expiry = {
    name: "destiny_certificate_expiry_timestamp_seconds",
    help: "When the first certificate of a file expires",
  };
  registerSampled(registry, { ...expiry, type: "gauge", labelNames: ["flag"] }, () =>
    expiries().map(([flag, seconds]) => [seconds, flag]),
  );
  registerReads(registry, GATEWAY_READS, PROCESS_READS);
  addProcessMetrics(registry);
  const posts = new Counter({
    name: "destiny_gateway_deliveries_total",
    help: "Requests with outgoing messages, by their outcome: delivered, refused or unavailable",
    labelNames: ["channel", "outcome"],
    registers: [registry],
  });
  return {
    ...httpRecorder(registry),
    messagePosted: (channel, outcome) => posts.labels(channel, outcome).inc(),
    text: () => registry.metrics(),
  };
}

function registerReads(registry: Registry, metric: { name: string; help: string }, counts: ReadCounts): void {
  registerSampled(registry, { ...metric, type: "counter", labelNames: ["way", "reason"] }, () => counts.rows);
}

/** Registers a counter that is a plain number until it is scraped. */
function registerCounter(registry: Registry, name: string, help: string): { total: number } {
  const count = { total: 0 };
  const counter: Counter = new Counter({
    name,
    help,
    registers: [registry],
    collect() {
      counter.reset();
      counter.inc(count.total);
    },
  });
  return count;
}

type SpanRecorders = Pick<Metrics, "batchProposed" | "certified" | "combined" | "verified" | "groupSynced">;

function spanRecorders(registry: Registry): SpanRecorders {
  const histogram = (name: string, help: string, bounds: number[]): Buckets =>
    registerHistogram(registry, { name, help, bounds })();
  const counter = (name: string, help: string): { total: number } => registerCounter(registry, name, help);
  const timeHistogram = (name: string, help: string): Buckets => histogram(name, help, TIME_BUCKETS);
  const sampled = (name: string, help: string): Buckets =>
    timeHistogram(name, `${help}; one in ${TIMED_EVERY} is timed`);
  const batch = histogram("destiny_batch_bytes", "Size of batches proposed here", BATCH_BUCKETS);
  const certify = sampled("destiny_certify_seconds", "Time to sign one group of shares");
  const certifyCount = counter("destiny_certified_total", "Certificate shares that this replica signed");
  const combine = sampled("destiny_combine_seconds", "Time to combine shares into a certificate");
  const verify = sampled("destiny_verify_seconds", "Time to check a message, queueing included");
  const verifyCount = counter("destiny_verified_total", "Certificates and signatures checked");
  const groupRecords = histogram(
    "destiny_store_group_records",
    "Records made durable together",
    GROUP_BUCKETS,
  );
  const sync = timeHistogram("destiny_store_sync_seconds", "Time until a group of records was durable");
  return {
    batchProposed: (bytes) => batch.add(bytes),
    certified(count, seconds) {
      certifyCount.total += count;
      if (seconds !== null) certify.add(seconds);
    },
    combined(seconds) {
      if (seconds !== null) combine.add(seconds);
    },
    verified(count, seconds) {
      verifyCount.total += count;
      if (seconds !== null) verify.add(seconds);
    },
    groupSynced(records, seconds) {
      groupRecords.add(records);
      sync.add(seconds);
    },
  };
}

function httpRecorder(registry: Registry): Pick<Metrics, "httpAnswered"> {
  const addSeries = registerHistogram(registry, {
    name: "destiny_http_seconds",
    help: "Time until the gateway answered",
    labelNames: ["method", "status"],
    bounds: TIME_BUCKETS,
  });
  const seriesByMethod = new Map<string, Map<number, Buckets>>();
  return {
    httpAnswered(method, status, seconds) {
      const series = seriesByMethod.get(method) ?? new Map<number, Buckets>();
      if (!series.has(status)) seriesByMethod.set(method, series.set(status, addSeries({ method, status })));
      series.get(status)?.add(seconds);
    },
  };
}

function refusalRecorder(registry: Registry): Pick<Metrics, "refused"> {
  const options = { name: "destiny_refusals_total", help: "Client requests refused", labelNames: ["code"] };
  const refusals = new Counter({ ...options, registers: [registry] });
  return { refused: (code) => refusals.inc({ code: REFUSAL_LABELS.get(code) ?? "unknown" }) };
}

/** Registers the metrics of a service's functions. They have no samples for the built-in store. */
function addFunctionMetrics(registry: Registry, functions: FunctionStatistics | undefined): void {
  const labelNames = ["function"];
  for (const [suffix, help, read] of FUNCTION_COUNTERS)
    registerSampled(registry, { name: `destiny_function_${suffix}`, help, type: "counter", labelNames }, () =>
      (functions?.list() ?? []).map((totals) => [read(totals), totals.name]),
    );
  const help = "Largest share of its limit of work that a call has used in the last one to two hours";
  registerSampled(registry, { name: "destiny_function_work_ratio", help, type: "gauge", labelNames }, () =>
    (functions?.recentShares() ?? []).map(({ name, share }) => [share, name]),
  );
}

/**
 * Adds the library's metrics of the process. The library names three gauges `…_total`, a suffix that
 * Prometheus reserves for counters. They are declared as untyped, so that they can keep their names.
 */
function addProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: LAG_PERIOD_MILLIS,
    eventLoopUtilizationTimeout: LAG_PERIOD_MILLIS,
  });
  for (const metric of registry.getMetricsAsArray()) {
    if (!(metric instanceof Gauge)) continue;
    if (metric.name.endsWith("_total")) Object.assign(metric, { type: "untyped" });
    if (LAG_GAUGE.test(metric.name)) subtractPeriod(metric);
  }
}

/**
 * Makes a gauge show only how late the timer was, so that an alert's threshold does not depend on the period.
 */
function subtractPeriod(gauge: Gauge<string>): void {
  const set = gauge.set.bind(gauge);
  Object.assign(gauge, {
    set: (labels: Record<string, string>, seconds: number) =>
      set(labels, Math.max(0, seconds - LAG_PERIOD_MILLIS / 1_000)),
  });
}
