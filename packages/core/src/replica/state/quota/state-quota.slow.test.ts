import { keyOf, request, Stage, timed } from "@destiny/testkit/time/stage";
import { expect, test } from "vitest";
import { present } from "../../../kernel/invariant.ts";
import { encodeEtcdRequest } from "../../../key-value/etcd/requests.ts";
import { decodeEtcdResult } from "../../../key-value/etcd/results.ts";
import { KeyValue } from "../../../key-value/key-value.ts";
import { encodeDelete, encodePut } from "../../../key-value/plain-operations.ts";
import type { Parameters } from "../../../parameters.ts";
import { collection } from "../../../service/collections/collection.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import type { Service } from "../../../service/interface/service.ts";
import { decodeOutcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import { toHex } from "../../../wire/hex.ts";
import { DISK_ROUND } from "../../../wire/peers/clock-reading.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import { DiskReporter } from "../../clock/disk-reporter.ts";
import { AMPLE } from "./disk-reports.ts";

const MIB = 1_048_576;
const EPOCH = { number: 1, slotsBefore: 100 };
const KEEP_REVISION_LOG = encodeEtcdRequest({ type: "puts", puts: [] });
/** A client with a share can use the reserve, and so reaches the quota itself. */
const NO_RESERVE = { shareBytes: 2 ** 30 };
let timestamp = 0;

function store(parameters: Partial<Parameters>, options: ConstructorParameters<typeof Stage>[1] = {}): Stage {
  return new Stage(parameters, { service: new KeyValue(), ...options });
}

/** Returns "ok", or the limit that has refused the command. */
function run(stage: Stage, command: Uint8Array, client = "ann"): string | undefined {
  timestamp += 1;
  const [results] = stage.execute(
    request(client, timestamp, [encodeOperation(OperationKind.Command, command)]),
  );
  const outcome = decodeOutcome(present(results?.[0], "a result"));
  if (outcome.ok) return "ok";
  expect(outcome.code, outcome.text).toBe(OutcomeCode.QuotaExceeded);
  return /quota|share|disks/.exec(outcome.text ?? "")?.[0];
}

/** A put whose entry takes `bytes` in the state. */
const put = (key: string, bytes: number) => encodePut(key, new Uint8Array(bytes - 5 - key.length));
/** A put whose entry takes `bytes` of a share, which counts the same overhead at all feature levels. */
const owned = (key: string, bytes: number) => encodePut(key, new Uint8Array(bytes - 7 - key.length));
const statusOf = (stage: Stage) => stage.state.quota.status;
const report = (stage: Stage, host: number, capacity: number) =>
  stage.reading(`host ${host}`, capacity, { round: DISK_ROUND });

test("a store takes puts up to its quota exactly, and more after a delete", () => {
  const stage = store({ quotaBytes: 1_000, ...NO_RESERVE });
  const commands = [
    put("a", 600),
    put("b", 401),
    put("b", 400),
    put("a", 601),
    encodeDelete("b"),
    put("a", 601),
  ];
  expect(commands.map((each) => run(stage, each))).toEqual(["ok", "quota", "ok", "quota", "ok", "ok"]);
  expect(statusOf(stage)).toMatchObject({ bytes: 601, refused: 2 });
});

test("the store answers the state's size and limits, alike after a restart", () => {
  const sizeAt = (stage: Stage): unknown => {
    timestamp += 1;
    const query = encodeOperation(OperationKind.Query, encodeEtcdRequest({ type: "size" }));
    const outcome = decodeOutcome(
      present(stage.execute(request("ann", timestamp, [query]))[0]?.[0], "a result"),
    );
    return outcome.ok ? decodeEtcdResult(outcome.result).answer : outcome.code;
  };
  const stage = store({ quotaBytes: 10_000, ...NO_RESERVE });
  for (const each of [KEEP_REVISION_LOG, put("a", 9_000), put("a", 5_000), put("b", 20)]) run(stage, each);
  const answer = sizeAt(stage);
  const storedBytes = expect.closeTo(28_400, -3);
  const countedBytes = expect.closeTo(5_200, -3);
  expect(answer).toMatchObject({
    size: { storedBytes, countedBytes, quotaBytes: 10_000, diskRoomBytes: null },
  });
  expect(sizeAt(store({ quotaBytes: 10_000 }, { after: stage }))).toEqual(answer);
});

test("a refused put leaves no entry, revision or event, and a delete makes room although the revision log keeps the value", () => {
  const service = new KeyValue();
  const stage = store({ quotaBytes: 10_000, ...NO_RESERVE }, { service });
  for (const each of [KEEP_REVISION_LOG, put("a", 9_000)]) run(stage, each);
  const contents = () => [
    stage.state.events.count,
    [...(service.state.entries?.entries() ?? [])].map(({ value }) => toHex(value)),
  ];
  const before = contents();
  expect([run(stage, put("b", 9_000)), run(stage, put("a", 11_000))]).toEqual(["quota", "quota"]);
  expect(contents()).toEqual(before);
  expect([run(stage, encodeDelete("a")), run(stage, put("b", 9_000))]).toEqual(["ok", "ok"]);
});

test("by default, overwrites never fill the quota, and the revision log takes half of the room that the data leave", () => {
  const stage = store({ quotaBytes: 105_000, ...NO_RESERVE });
  run(stage, KEEP_REVISION_LOG);
  for (let i = 0; i < 40; i += 1) expect(run(stage, put("a", 5_000))).toBe("ok");
  expect(statusOf(stage).bytes).toBeGreaterThan(49_000);
  expect(statusOf(stage).bytes).toBeLessThan(55_500);
  expect(run(stage, put("b", 99_000))).toBe("ok");
  expect(statusOf(stage).bytes).toBeLessThan(105_000);
});

test("a revision log with a retention above the quota refuses overwrites until a compaction, and never a delete", () => {
  const stage = store({ quotaBytes: 12_000, historyBytesKept: MIB });
  const write = put("a", 5_000);
  const compact = encodeEtcdRequest({ type: "compact", revision: 4 });
  const commands = [KEEP_REVISION_LOG, write, write, write, encodeDelete("a"), write, compact, write, write];
  expect(commands.map((each) => run(stage, each)).join(" ")).toBe("ok ok ok quota ok quota ok ok ok");
});

test("an idle cluster compacts a revision log to a lower retention in rounds, alike after a restart", () => {
  const old = store({});
  run(old, KEEP_REVISION_LOG);
  for (let i = 0; i < 30; i += 1) run(old, put("a", 250_000));
  const stage = store({ historyBytesKept: MIB }, { after: old, epoch: EPOCH });
  expect(statusOf(stage).bytes).toBeGreaterThan(7_500_000);
  const both = [stage, store({ historyBytesKept: MIB }, { after: stage })];
  for (const each of both) {
    expect(each.state.executor.rounds.isAwaited).toBe(true);
    each.agree(2_000);
    expect(each.state.executor.rounds.isAwaited).toBe(false);
  }
  expect(both.map((each) => statusOf(each).bytes)).toEqual([
    expect.closeTo(1_250_000, -4),
    statusOf(stage).bytes,
  ]);
});

test.each([1, 300])(
  "a state of %i keys from an earlier epoch is measured and stays writable, and may shrink above a later quota",
  (count) => {
    const old = store({});
    for (let key = 0; key < count; key += 1) run(old, put(`${key}`, 500));
    const upgraded = store({}, { after: old, epoch: EPOCH });
    expect(run(upgraded, put("a", 500))).toBe("ok");
    expect(statusOf(upgraded).bytes).toBe(500 * (count + 1));
    const stage = store({ quotaBytes: 10 }, { after: upgraded, epoch: EPOCH });
    const commands = [put("b", 9), KEEP_REVISION_LOG, put("a", 500), put("a", 400), encodeDelete("0")];
    expect(commands.map((each) => run(stage, each))).toEqual(["quota", "ok", "ok", "ok", "ok"]);
  },
);

test("a share limits only its identity, outlasts a restart, and is freed by another identity's delete but not by an overwrite", () => {
  const parameters = { shareBytes: 5_000, shares: { [toHex(keyOf("ann"))]: 1_000 } };
  const first = store(parameters);
  expect([run(first, owned("a", 1_000)), run(first, owned("b", 4_000), "bob")]).toEqual(["ok", "ok"]);
  const stage = store(parameters, { after: first });
  expect([run(stage, owned("c", 1_001), "bob"), run(stage, owned("a", 999), "bob")]).toEqual(["share", "ok"]);
  expect(run(stage, owned("c", 10))).toBe("share");
  expect([run(stage, encodeDelete("a"), "bob"), run(stage, owned("c", 10))]).toEqual(["ok", "ok"]);
  expect(statusOf(stage).shares).toMatchObject([{ bytes: 10, shareBytes: 1_000 }]);
});

test("full disks refuse growth only when f + 1 members report them, also after a restart", () => {
  const first = store({});
  first.execute(report(first, 0, 0), report(first, 0, 0), report(first, 7, 0));
  expect(run(first, put("a", 500))).toBe("ok");
  first.execute(report(first, 1, 600 + (statusOf(first).storage?.other.bytes ?? 0)));
  const stage = store({}, { after: first });
  expect([run(stage, put("b", 101)), run(stage, put("b", 100))]).toEqual(["disks", "ok"]);
  stage.execute(report(stage, 1, AMPLE));
  expect(run(stage, put("c", 500))).toBe("ok");
});

test("full disks take an overwrite that adds an event, and a delete", () => {
  const stage = store({});
  run(stage, put("a", 500));
  stage.execute(report(stage, 0, 0), report(stage, 1, 0));
  const commands = [put("a", 500), KEEP_REVISION_LOG, put("a", 499), encodeDelete("a")];
  expect(commands.map((each) => run(stage, each))).toEqual(["ok", "ok", "ok", "ok"]);
});

test("reports count for nothing when replayed in a later epoch, or from a former member", () => {
  const first = store({});
  const full = [report(first, 0, 0), report(first, 1, 0)];
  first.execute(...full);
  const hostKeys = ["host 0", "host 3", "host 2"].map(keyOf);
  const replaced = store({}, { after: first, epoch: EPOCH, overrides: { hostKeys } });
  first.execute(report(first, 1, AMPLE));
  const later = store({}, { after: first, epoch: EPOCH });
  later.execute(...full);
  expect([replaced, later].map((stage) => run(stage, put("a", 500)))).toEqual(["ok", "ok"]);
});

test("a replica reports nothing with ample room, repeats a lost report ever more slowly, and withdraws it", () => {
  const stage = store({});
  const reporter = new DiskReporter(stage.state.quota, keyOf("host 0"));
  expect(reporter.tick(3_000 * MIB)).toBeNull();
  const sent = Array.from({ length: 7 }, () => reporter.tick(100 * MIB));
  expect(sent.map((each) => each?.repeats ?? "-").join("")).toBe("0-1---2");
  stage.execute(report(stage, 0, present(sent[0], "a report").capacity));
  expect(reporter.tick(95 * MIB)).toBeNull();
  expect(reporter.tick(-MIB)).toEqual({ capacity: 0, repeats: 0 });
  stage.execute(report(stage, 0, 0));
  expect(reporter.tick(5_000 * MIB)?.capacity).toBe(AMPLE);
});

type Note = { key: string; length: number };
const plainParts = {
  name: "notes",
  initial: (): Record<string, string> => ({}),
  commands: {
    set(notes: Record<string, string>, { key, length }: Note) {
      notes[key] = "x".repeat(length);
    },
  },
};
const inCollections = defineService({
  name: "notes",
  collections: { notes: collection<string>() },
  commands: {
    set: ({ notes }, { key, length }: Note) => void notes.set(key, "x".repeat(length)),
    later: (_, note: Note, context) => context.schedule(1_000, "set", note),
  },
});
const SERVICES: Record<string, { create(): Service }> = {
  collections: inCollections,
  "plain data": defineService(plainParts),
  "its own snapshots": defineService({
    ...plainParts,
    snapshot: (notes) => encodeUtf8(JSON.stringify(notes)),
    restore: (bytes): Record<string, string> => JSON.parse(decodeUtf8(bytes)),
  }),
};
const set = (key: string, length: number) => inCollections.command("set", { key, length });

test.each(Object.entries(SERVICES))(
  "a service with %s keeps to the quota, alike with and without a restart",
  (_, definition) => {
    const first = new Stage({ quotaBytes: 1_000 }, { service: definition.create() });
    expect([run(first, set("a", 600)), run(first, set("b", 600))]).toEqual(["ok", "quota"]);
    const second = new Stage({ quotaBytes: 1_000 }, { service: definition.create(), after: first });
    const start = timestamp;
    for (const stage of [first, second]) {
      timestamp = start;
      expect([set("b", 600), set("a", 0), set("c", 600)].map((each) => run(stage, each))).toEqual([
        "quota",
        "ok",
        "ok",
      ]);
    }
    expect(second.checkpoint().root).toBe(first.checkpoint().root);
  },
);

test.each([
  ["share", { shareBytes: 1_000 }, 67],
  ["quota", { quotaBytes: 1_000, ...NO_RESERVE }, 268],
  ["disks", {}, 16],
] as const)(
  "scheduled commands may exceed the %s by a fixed size and then wait for room, and calls may not",
  (limit, given, fitting) => {
    const stage = new Stage(given, { service: inCollections.create() });
    const later = Array.from({ length: fitting + 1 }, (_, key) =>
      encodeOperation(
        OperationKind.Command,
        inCollections.command("later", { key: `${key}`, length: 250_000 }),
      ),
    );
    stage.execute(...timed(1, request("ann", ++timestamp, later)));
    if (limit === "disks") stage.execute(report(stage, 0, 0), report(stage, 1, 0));
    for (let round = 0; round < 200; round += 1) stage.agree(2_000);
    expect([stage.state.time.scheduled, stage.failures]).toEqual([1, []]);
    const call = request("bob", ++timestamp, [encodeOperation(OperationKind.Command, set("b", 2_000))]);
    expect(stage.run(...timed(2_000, call))).toEqual([[expect.stringContaining(limit)]]);
    stage.run(
      ...timed(2_000, request("ann", ++timestamp, [encodeOperation(OperationKind.Command, set("0", 0))])),
    );
    stage.agree(12_000);
    expect([stage.state.time.scheduled, stage.failures]).toEqual([0, []]);
  },
);
