import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import perfHooks from "node:perf_hooks";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { expect, test, vi } from "vitest";
import { fromGenesis } from "./epoch-facts.ts";
import { openLog, partLog } from "./logger.ts";
import { createMetrics } from "./metrics.ts";
import type { NodeStatus } from "./node-status.ts";
import { type ProgressSource, ProgressWatch } from "./progress-watch.ts";
import { SampledTimer, secondsSince } from "./sampled-timer.ts";
import { statusReport } from "./status-report.ts";

const LINK = { roundTripMillis: 40, bytesPerSecond: 5_000, queuedBytes: 600, queueMillis: 120 };

function status(executed: number): NodeStatus & { ready: boolean } {
  const traffic = { framesIn: 5, framesOut: 6, bytesIn: 7, bytesOut: 8 };
  return {
    replica: 1,
    member: 1,
    epoch: { number: 0, slotsBefore: 0, featureLevel: 3, service: null, members: [0, 1, 2] },
    protocol: "destiny",
    n: 3,
    f: 1,
    quorum: 2,
    tier: "T1",
    externalSigner: false,
    signers: [],
    awaitedApproval: null,
    bootEpoch: 7,
    uptimeSeconds: 1.5,
    core: {
      executed,
      commands: executed * 10,
      stable: 64,
      checkpoint: { seq: 64, root: "\u00ff".repeat(32) },
      clients: 3,
      queuedBytes: 0,
      time: { agreed: 0, deferred: 2, scheduled: 0, clocksDisagree: true },
      lag: 2,
      isCurrent: true,
      peers: [{ peer: 2, executed: 69, stable: 64 }],
      transfer: { seq: 128, pagesDone: 3, pages: 10 },
      configuration: 0,
      admittedWith: 0,
      epoch: { number: 0, slotsBefore: 0, serial: 0, pending: null, finalSlot: null },
      transfers: 4,
      instances: [
        {
          instance: 0,
          view: 3,
          entered: 2,
          primary: 2,
          active: false,
          probation: 80,
          low: 64,
          decided: executed,
          known: executed + 1,
          viewChanges: 3,
          reinstatements: 1,
          complaints: 2,
          complainers: [1, 2],
        },
      ],
    },
    peers: [
      { peer: 0, linked: false, link: null, links: 0, framesDropped: 0, ...traffic },
      { peer: 2, linked: true, link: LINK, links: 1, framesDropped: 9, ...traffic },
    ],
    clients: { connections: 1, clients: 1, underWayBytes: 0, accepted: 4, ...traffic },
    store: {
      liveRecords: 1,
      historyBytes: 2,
      pendingBytes: 3,
      fileBytes: 4,
      logBytes: 0,
      reusableBytes: 0,
      groups: 5,
    },
    held: 11,
    limit: "links",
    ready: false,
    misbehaviour: new Map([
      ["2 bad-share", 4],
      ["- client-malformed", 1],
    ]),
  };
}

test("a scrape shows the state of the moment, totals as counters", async () => {
  const metrics = createMetrics({ processMetrics: false });
  metrics.watch(() => status(70));
  expect(await metrics.text()).toContain("destiny_commands_total 700");
  metrics.watch(() => status(71));
  const text = await metrics.text();
  expect(text).toContain("# TYPE destiny_commands_total counter");
  expect(text).toContain("destiny_commands_total 710");
  expect(text).toContain("destiny_executed_slots 71");
  expect(text).toContain('destiny_instance_known{instance="0",protocol_instance="0"} 72');
  expect(text).toContain('destiny_instance_view{instance="0",protocol_instance="0"} 3');
  expect(text).toContain('destiny_instance_active{instance="0",protocol_instance="0"} 0');
  expect(text).toContain('destiny_view_changes_total{instance="0",protocol_instance="0"} 3');
  expect(text).toContain('destiny_reinstatements_total{instance="0",protocol_instance="0"} 1');
  expect(text).toContain('destiny_complaints_total{instance="0",protocol_instance="0"} 2');
  expect(text).toContain('destiny_instance_complainers{instance="0",protocol_instance="0"} 2');
  expect(text).toContain('destiny_instance_probation_slots{instance="0",protocol_instance="0"} 9');
  expect(text).toContain('destiny_mesh_linked{peer="2"} 1');
  expect(text).toContain('destiny_mesh_dropped_frames_total{peer="2"} 9');
  expect(text).toContain('destiny_mesh_round_trip_seconds{peer="2"} 0.04');
  expect(text).toContain('destiny_mesh_rate_bytes_per_second{peer="2"} 5000');
  expect(text).toContain('destiny_mesh_queued_bytes{peer="2"} 600');
  expect(text).toContain('destiny_mesh_queue_seconds{peer="2"} 0.12');
  expect(text).toContain("destiny_limited_by_links 1");
  expect(text).toContain("destiny_limited_by_processor 0");
  expect(text).toContain("destiny_store_groups_total 5");
  expect(text).toContain("destiny_client_accepted_total 4");
  expect(text).toContain("destiny_ready 0");
  expect(text).toContain("destiny_held_effects 11");
  expect(text).toContain("destiny_transfer_pages 10");
  expect(text).toContain("destiny_state_transfers_total 4");
  expect(text).toContain("destiny_transfer_done_pages 3");
  expect(text).toContain('destiny_refused_input_total{peer="2",reason="bad-share"} 4');
  expect(text).toContain('destiny_refused_input_total{peer="-",reason="client-malformed"} 1');
});

test("events are counted under their names", async () => {
  const metrics = createMetrics({ processMetrics: false });
  metrics.batchProposed(1_000);
  metrics.certified(3, 0.0007);
  metrics.combined(0.003);
  metrics.verified(2, 0.0001);
  metrics.groupSynced(12, 0.004);
  metrics.refused(RefusalCode.Busy);
  metrics.refused(200);
  metrics.httpAnswered("GET", 200, 0.02);
  const text = await metrics.text();
  for (const line of [
    'destiny_batch_bytes_bucket{le="4096"} 1',
    "destiny_certified_total 3",
    'destiny_certify_seconds_bucket{le="0.0005"} 0',
    "destiny_combine_seconds_count 1",
    "destiny_verified_total 2",
    "destiny_store_group_records_sum 12",
    'destiny_refusals_total{code="Busy"} 1',
    'destiny_refusals_total{code="unknown"} 1',
    'destiny_http_seconds_count{method="GET",status="200"} 1',
  ]) {
    expect(text).toContain(line);
  }
});

test("the process itself is measured where one replica is one process", async () => {
  const text = await createMetrics({ processMetrics: true }).text();
  expect(text).toContain("nodejs_eventloop_lag_p99_seconds");
  expect(text).toContain("process_resident_memory_bytes");
});

test("the event loop's lag leaves out the period of the timer that measures it", async () => {
  const histogram = Object.assign(perfHooks.createHistogram(), { enable: () => true });
  vi.spyOn(perfHooks, "monitorEventLoopDelay").mockReturnValueOnce(histogram as never);
  const metrics = createMetrics({ processMetrics: true });
  // The timer's period is 100 ms.
  for (const millis of [100, 400]) histogram.record(millis * 1e6);

  const text = await metrics.text();
  const lagOf = (name: string): number =>
    Number(new RegExp(`^nodejs_eventloop_lag_${name}_seconds (.+)$`, "m").exec(text)?.[1]);
  expect(lagOf("min")).toBeCloseTo(0, 2);
  expect(lagOf("max")).toBeCloseTo(0.3, 2);
});

test("one event in 17 is timed, and all are counted", async () => {
  const metrics = createMetrics({ processMetrics: false });
  const timer = new SampledTimer();
  for (let event = 0; event < 35; event += 1) metrics.verified(1, secondsSince(timer.start()));
  const text = await metrics.text();
  expect(text).toContain("destiny_verified_total 35");
  expect(text).toContain("destiny_verify_seconds_count 3\n");
});

test("only counters and untyped metrics are named _total, and the documented names remain", async () => {
  const text = await createMetrics({ processMetrics: true }).text();
  expect(text).not.toMatch(/^# TYPE \w+_total gauge$/m);
  expect(text).toMatch(/^nodejs_active_handles_total \d+$/m);
});

test("a log line is one JSON object with level, time, replica and part", async () => {
  const output = join(mkdtempSync(join(tmpdir(), "destiny-log-")), "log");
  const log = openLog({ level: "info", replica: 3, output });
  partLog(log.logger, "mesh").info({ peer: 1 }, "link up");
  log.logger.debug("not at this level");
  log.logger.error(new Error("boom"));
  await log.flush();
  const lines = readFileSync(output, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  expect(lines).toHaveLength(2);
  expect(lines[0]).toMatchObject({ level: "info", replica: 3, part: "mesh", peer: 1, msg: "link up" });
  expect(Number.isNaN(Date.parse(String(lines[0]?.["time"])))).toBe(false);
  expect(lines[1]).toMatchObject({ level: "error", err: { message: "boom" } });
});

test("in a later epoch metrics count slots from the genesis, name members by their numbers, and forget former peers", async () => {
  const metrics = createMetrics({ processMetrics: false });
  const first = status(70);
  metrics.watch(() => first);
  expect(await metrics.text()).toContain('destiny_mesh_linked{peer="2"} 1');
  const core = fromGenesis({ ...first.core, epoch: { ...first.core.epoch, number: 4, slotsBefore: 1_000 } });
  expect(core).toMatchObject({
    stable: 1_064,
    checkpoint: { seq: 1_064 },
    transfer: { seq: 1_128 },
    peers: [{ executed: 1_069 }],
  });
  metrics.watch(() => ({ ...first, core, epoch: { ...first.epoch, number: 4, members: [0, 1, 7] } }));
  const text = await metrics.text();
  const lines = [
    "epoch 4",
    "feature_level 3",
    "change_pending 0",
    "executed_slots 1070",
    'mesh_linked{peer="7"} 1',
  ];
  for (const line of lines) expect(text).toContain(`destiny_${line}\n`);
  expect(text).not.toContain('peer="2"');
});

test("a status report is plain JSON with digests in hex", () => {
  const at = { host: "127.0.0.1", port: 1 };
  const addresses = { mesh: at, client: at, http: null, status: null };
  const report = statusReport(status(70), {
    cluster: "\u0000".repeat(32),
    addresses,
    keyValue: true,
    silentSeconds: (peer) => 10 * peer,
    checkpointPeriod: 64,
    machine: {
      role: "member",
      engine: { version: "1.0.0", featureLevel: 3 },
      services: [],
      pending: null,
      unready: null,
    },
    progress: { stalledSeconds: 0, unconfirmedSeconds: 0, differingPeers: [] },
  });
  expect(JSON.parse(JSON.stringify(report))).toEqual(report);
  expect(report).toMatchObject({
    replica: 1,
    cluster: "00".repeat(32),
    executed: 70,
    checkpoint: { seq: 64, digest: "ff".repeat(32) },
    links: [2],
    peers: [
      { replica: 0, linked: false, silentSeconds: 0, executed: null, stable: null },
      { replica: 2, linked: true, link: LINK, silentSeconds: 20, executed: 69, stable: 64 },
    ],
    transfer: { seq: 128, pagesDone: 3, pages: 10 },
    refused: { "2 bad-share": 4 },
  });
});

test("a standstill is timed from when it began, and digests that differed before the last stable checkpoint are forgotten", () => {
  let seconds = 0;
  const watch = new ProgressWatch(() => seconds * 1_000);
  const after = (elapsed: number, core: Partial<ProgressSource["core"]>, mismatches = 0) => {
    seconds += elapsed;
    const misbehaviour = new Map([["2 other-state", mismatches]]);
    return watch.observe({ core: { ...status(130).core, ...core }, misbehaviour });
  };
  const fine = { stalledSeconds: 0, unconfirmedSeconds: 0, differingPeers: [] };
  expect(after(0, {})).toEqual(fine);
  const stuck = { queuedBytes: 9, checkpoint: { seq: 128, root: null } };
  expect(after(60, stuck)).toEqual(fine);
  expect(after(12, stuck, 1)).toEqual({ stalledSeconds: 12, unconfirmedSeconds: 12, differingPeers: [2] });
  expect(after(1, { ...stuck, executed: 131, stable: 128 }, 1)).toEqual(fine);
});
