import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { defaultParameters } from "@destiny/core/parameters";
import { Replica } from "@destiny/core/replica/replica";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { SimulatedClient } from "@destiny/testkit/simulated-client";
import { expect, onTestFinished, test } from "vitest";
import { World } from "../cluster/world.ts";
import { chainOfWaits } from "./chain-of-waits.ts";
import type { Window } from "./event-log.ts";
import { fieldsOf } from "./fields.ts";
import type { RecordedEvent, Recording } from "./format.ts";
import { parseRecording, recordingLines } from "./read-recording.ts";
import { Recorder } from "./recorder.ts";
import { readRecording, writeRecording } from "./recording-file.ts";
import { stateAt } from "./state-at.ts";
import { toTraceEvents } from "./trace-events.ts";

const HOP = 10_000;
const DELAYS = { diskMicros: 300, verifyMicros: 7, certifyMicros: 50, combineMicros: 100 };
const WHOLE = { from: 0, to: Number.POSITIVE_INFINITY, limit: 10_000 };

/** One command in a cluster of four with PBFT, in which everything takes a fixed time. */
function record(window: Window = WHOLE, meanwhile?: (world: World) => void): Recording {
  const protocol = present(loadedProtocol("single-pbft"), "PBFT");
  const faults = protocol.faults(4, 0);
  const parameters = defaultParameters(4, { replies: "plain" });
  const recorder = new Recorder({ replicas: 4, window, status: (_, driven) => (driven as Replica).status() });
  const common = {
    faults,
    parameters,
    hash: digestOf,
    replies: "plain",
    ordering: recorder.watch(protocol.ordering),
  } as const;
  const clientPolicy = { type: "anyone", clientsMax: 10 } as const;
  const world = new World({
    faults,
    seed: 1,
    instances: 5,
    delays: DELAYS,
    probe: recorder,
    create: (self, outbox) =>
      new Replica({ ...common, self, outbox, clientPolicy, service: new KeyValue({ pageCount: 4 }) }),
  });
  const client = new SimulatedClient({
    world,
    faults,
    key: world.trust.clientKey(0),
    retryMicros: null,
    coordinator: 0,
  });
  world.start();
  world.run(10 * HOP);
  client.submit([Uint8Array.of(0)]);
  meanwhile?.(world);
  world.run(10 * HOP);
  return recorder.finish({ command: "test", protocol: protocol.name, seed: 1, traceHash: world.trace.hash });
}

function all<Type extends RecordedEvent["type"]>({ events }: Recording, type: Type) {
  return events.filter((event): event is Extract<RecordedEvent, { type: Type }> => event.type === type);
}

const textOf = (recording: Recording): string => [...recordingLines(recording)].join("\n");
const RECORDING = record();

test("the chain of a PBFT command is five hops, four checks, one signature and three writes", () => {
  const chain = chainOfWaits(RECORDING, all(RECORDING, "command")[0]?.id ?? -1);
  const hops = chain?.waits.filter(({ kind }) => kind === "network").map(({ text }) => text.split(" ")[0]);
  expect(hops).toEqual(["Request", "PrePrepare", "PbftPrepare", "PbftCommit", "Reply"]);
  const expected = { network: 5 * HOP, processor: 4 * 7, signer: 50, disk: 3 * 300 };
  expect(Object.fromEntries(chain?.totals ?? [])).toEqual(expected);
  expect(chain?.latency).toBe(5 * HOP + 4 * 7 + 50 + 3 * 300);
});

test("a message has its times and fields, and its handler's changes give the replica's state", () => {
  const proposal = present(
    all(RECORDING, "message").find(({ role }) => role === "proposal"),
    "a proposal",
  );
  const { at } = proposal;
  expect(proposal).toMatchObject({ party: 0, slot: 1, left: at, arrived: at + HOP, handled: at + HOP + 7 });
  expect(proposal.fields).toMatchObject({ view: 0, seq: 1 });
  expect(RECORDING.events[proposal.handler ?? -1]).toMatchObject({ party: proposal.to, cause: proposal.id });
  const decision = present(
    all(RECORDING, "mark").find(({ kind, party }) => kind === "decision" && party === 2),
    "a decision",
  );
  const step = decision.step ?? 0;
  expect([step - 1, step].map((id) => stateAt(RECORDING, 2, id)["executed"])).toEqual([0, 1]);
  expect(all(RECORDING, "write").map(({ at: from, end }) => (end ?? 0) - from)).toContain(300);
});

test("lost messages, messages to a replica that is down, crashes and restarts are recorded", () => {
  const recording = record(WHOLE, (world) => {
    world.network.drop(({ from, to }) => from === 0 && to === 1);
    world.host(3).crash();
    world.engine.after(5 * HOP, () => world.host(3).start());
  });
  const proposals = all(recording, "message").filter(({ role }) => role === "proposal");
  expect(proposals.slice(0, 3).map(({ fate }) => fate)).toEqual(["lost", "handled", "ignored"]);
  const marks = all(recording, "mark").filter(({ party }) => party === 3);
  expect(marks.slice(0, 2)).toMatchObject([
    { kind: "crash", at: 10 * HOP },
    { kind: "restart", at: 15 * HOP },
  ]);
});

test("a window has the causes of its first steps, and ends at its limit", () => {
  const recording = record({ ...WHOLE, from: 11.5 * HOP, limit: 12 });
  expect(recording.events).toHaveLength(12);
  expect(recording.header).toMatchObject({ isCut: true, traceHash: RECORDING.header.traceHash });
  expect(recording.events.slice(0, 2)).toMatchObject([
    { kind: "PrePrepare", step: null },
    { type: "step", cause: 0 },
  ]);
  expect(parseRecording(textOf(recording))).toEqual(recording);
});

test("the fields of a large or circular message are bounded", () => {
  const message: Record<string, unknown> = {
    bytes: new Uint8Array(1_000_000),
    list: Array(10_000).fill({ a: 1 }),
  };
  message["self"] = message;
  expect(JSON.stringify(fieldsOf(message)).length).toBeLessThan(3_000);
});

test("a file is read back, also compressed or in UTF-16, and a compressed file that ends early is refused", () => {
  const folder = mkdtempSync(join(tmpdir(), "trace-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "run.trace.GZ");
  writeRecording(path, RECORDING);
  expect(readRecording(path).recording).toEqual(RECORDING);
  writeFileSync(path, readFileSync(path).subarray(0, 500));
  expect(() => readRecording(path)).toThrow("the compressed trace ends early");
  writeFileSync(path, `\uFEFF${textOf(RECORDING).replaceAll("\n", "\r\n")}`, "utf16le");
  expect(readRecording(path).recording).toEqual(RECORDING);
});

test.each<readonly [string, (text: string) => string]>([
  ["this is not a trace", () => "[1, 2]"],
  ["ends within its first line", (text) => text.slice(0, 60)],
  ["ends after", (text) => text.slice(0, -20)],
  ["not in version 1", (text) => text.replace('"version":1', '"version":2')],
  ['"replicas" is missing or invalid', (text) => text.replace('"replicas":4', '"replicas":1e9')],
  ["the type is unknown", (text) => text.replace('"type":"step"', '"type":"constructor"')],
  ['"at" is missing or invalid', (text) => text.replace('"at":0', '"at":"<b>"')],
  ["a party is not in the header", (text) => text.replace('"party":0', '"party":99')],
  ['"cause" refers to a wrong event', (text) => text.replace('"cause":null', '"cause":1')],
])("a damaged file is refused: %s", (message, damage) => {
  expect(() => parseRecording(damage(textOf(RECORDING)))).toThrow(message);
});

test("the export has a process for each replica, threads without overlap, and an arrow between the steps of each message", () => {
  const { traceEvents } = toTraceEvents(RECORDING);
  const processes = traceEvents
    .filter(({ name }) => name === "process_name")
    .map(({ args }) => args?.["name"]);
  expect(processes).toEqual(["replica 0", "replica 1", "replica 2", "replica 3", "clients"]);
  const threads = traceEvents.filter(({ name, pid }) => name === "thread_name" && pid === 1);
  const resources = threads.map(({ args }) => String(args?.["name"]).split(" ")[0]);
  expect(resources.filter((name, index) => name !== resources[index - 1])).toEqual([...new Set(resources)]);
  const slices = traceEvents.filter(({ ph }) => ph === "X");
  const ends = new Map<number, number>();
  for (const { tid, ts, dur = 0 } of slices) {
    expect(ts).toBeGreaterThanOrEqual(ends.get(tid) ?? 0);
    ends.set(tid, ts + dur);
  }
  const proposal = all(RECORDING, "message").find(({ role }) => role === "proposal");
  const flow = traceEvents.filter(({ id }) => id === proposal?.id);
  const bound = flow.map(
    ({ tid, ts }) => slices.find((slice) => slice.tid === tid && slice.ts === ts)?.args?.["event"],
  );
  expect(flow.map(({ ph }) => ph)).toEqual(["s", "f"]);
  expect(bound).toEqual([proposal?.step, proposal?.handler]);
});
