import { keyOf, request, Stage } from "@destiny/testkit/time/stage";
import { expect, test } from "vitest";
import { present } from "../../../kernel/invariant.ts";
import { rulesOf } from "../../../kernel/rules.ts";
import { intervalOfPrefix, NO_BYTES } from "../../../key-value/bytes.ts";
import { encodeEtcdRequest } from "../../../key-value/etcd/requests.ts";
import { decodeEtcdResult } from "../../../key-value/etcd/results.ts";
import { KeyValue } from "../../../key-value/key-value.ts";
import { encodeDelete, encodeGet, encodePut } from "../../../key-value/plain-operations.ts";
import { encodeRequest } from "../../../key-value/requests.ts";
import type { Parameters } from "../../../parameters.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import { decodeOutcome, type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import { DISK_ROUND } from "../../../wire/peers/clock-reading.ts";
import { encodeUtf8 } from "../../../wire/utf8.ts";
import { CheckpointWork } from "../../checkpoints/checkpoint-work.ts";
import { encodeKeyedCommand } from "../idempotency/keyed-command.ts";
import { configuredLimits, fittedLimits } from "../retention/retention.ts";

const MIB = 1_048_576;
const EPOCH = { number: 1, slotsBefore: 10_000 };
const command = (body: Uint8Array) => encodeOperation(OperationKind.Command, body);
const put = (key: string, bytes = 250_000) => command(encodePut(key, new Uint8Array(bytes)));
const GET = encodeOperation(OperationKind.Query, encodeGet("a"));
const KEEP_REVISION_LOG = command(encodeEtcdRequest({ type: "puts", puts: [] }));
let timestamp = 0;

function keyed(round: number, keepSeconds = 60): Uint8Array {
  const key = encodeUtf8(`${round}`.padEnd(16));
  const times = { keepSeconds, notAfter: 1e9 };
  return encodeKeyedCommand({ key, former: [], fingerprint: key, body: encodeDelete("a"), ...times });
}

function store(parameters: Partial<Parameters>, options: ConstructorParameters<typeof Stage>[1] = {}): Stage {
  return new Stage(parameters, { service: new KeyValue(), ...options });
}

function call(stage: Stage, operation: Uint8Array, client = "ann"): Outcome {
  timestamp += 1;
  let [results] = stage.execute(request(client, timestamp, [operation]));
  while (results === undefined) [results] = stage.execute(...stage.readings(1_000));
  return decodeOutcome(present(results[0], "a result"));
}

/** The number of the calls that succeed. */
const repeat = (count: number, run: (round: number) => Outcome): number =>
  Array.from({ length: count }, (_, round) => run(round)).filter(({ ok }) => ok).length;
const accountOf = (stage: Stage) => stage.state.quota.account;

function onDisks(stage: Stage, capacity: number): Stage {
  stage.execute(...[0, 1].map((host) => stage.reading(`host ${host}`, capacity, { round: DISK_ROUND })));
  return stage;
}

/** Runs the rounds of an idle cluster, and returns their number. */
function settle(stage: Stage): number {
  let rounds = 0;
  for (; stage.state.executor.rounds.hasPacedWork && rounds < 100; rounds += 1) stage.agree(1_000);
  expect(stage.state.executor.rounds.hasPacedWork).toBe(false);
  return rounds;
}

test.each([
  ["the quota", () => store({ quotaBytes: 5 * MIB }), 5],
  ["small disks", () => onDisks(store({}), 20 * MIB), 4],
  ["a retention", () => store({ retention: { replies: MIB } }), 1],
])("replies stay within %s, and large ones do not evict the reply to a write", (_, open, mebibytes) => {
  const stage = open();
  call(stage, put("a"));
  const written = timestamp;
  expect(repeat(30, (round) => call(stage, GET, `reader ${round}`))).toBe(30);
  expect(accountOf(stage).status.replies.limitBytes).toBe(mebibytes * MIB);
  expect(stage.checkpoint().snapshot.bytes).toBeLessThan(mebibytes * MIB + 300_000);
  expect(stage.state.clients.reply(keyOf("ann"), written)).toBeDefined();
});

test("the sessions of an identity with a small share keep few large replies", () => {
  const { clients } = store({ shareBytes: MIB }).state;
  const reply = { timestamp: 1, request: keyOf(""), entry: 0, index: 0, count: 1, path: [] };
  for (let seq = 0; seq < 30; seq += 1)
    clients.record(keyOf("ann") + `${seq}`.padEnd(16), {
      ...reply,
      seq,
      results: [new Uint8Array(250_000)],
    });
  expect(Math.floor(clients.replyBytesOf(keyOf("ann")) / 250_000)).toBe(15);
});

test("a store that events have filled takes writes on small disks, until its data fill them", () => {
  const old = store({});
  call(old, KEEP_REVISION_LOG);
  repeat(60, () => call(old, put("a")));
  const stage = store({}, { after: old, epoch: EPOCH });
  const { totalBytes } = accountOf(stage);
  onDisks(stage, 30 * MIB);
  expect(repeat(70, () => call(stage, put("a")))).toBe(70);
  // The disk has freed nothing yet, which must not lower its capacity.
  expect(accountOf(stage).occupiedBytes).toBeGreaterThan(totalBytes - 100);
  expect(stage.checkpoint().snapshot.bytes).toBeLessThan(16 * MIB);
  expect(accountOf(stage).totalBytes / stage.checkpoint().snapshot.bytes).toBeCloseTo(1, 1);
  expect(repeat(130, (round) => call(stage, put(`${round}`)))).toBe(Math.floor((30 * MIB) / 250_000) - 1);
});

test("a replica that restarts again and again drops the same bytes as one that does not", () => {
  const parameters = {
    historyBytesKept: 100_000,
    retention: { events: 200_000, replies: 50_000, compacted: 0 },
  };
  const roots = [false, true].map((restarts) => {
    timestamp = 0;
    let stage = onDisks(store(parameters), MIB);
    call(stage, KEEP_REVISION_LOG);
    for (let round = 0; round < 200; round += 1) {
      call(stage, round % 3 === 0 ? GET : put("a", 2 ** (round % 17)), `client ${round % 23}`);
      if (round % 7 > 0) continue;
      // A restart takes a checkpoint, on whose moment the shape of the tree depends.
      if (restarts) stage = store(parameters, { after: stage });
      else stage.checkpoint();
    }
    expect(stage.state.events.deleted).toBeGreaterThan(50);
    return stage.checkpoint().root;
  });
  expect(roots[1]).toBe(roots[0]);
});

test("retentions of 0 empty the revision log and the writers' quotas, and a watch learns what it has missed", () => {
  const first = store({ retention: { events: MIB } });
  for (const each of [KEEP_REVISION_LOG, put("secret", 100), command(encodeDelete("secret"))])
    call(first, each);
  repeat(8, () => call(first, put("a"), "bob"));
  expect([...(first.state.events.quotas?.after(0) ?? [])]).toHaveLength(2);
  const nothing = { historyBytesKept: 1, retention: { events: 0, compacted: 0 } };
  const emptied = store(nothing, { after: first, epoch: EPOCH });
  settle(emptied);
  const { events, history, compacted } = accountOf(emptied).status;
  expect([events.bytes, history.bytes, compacted.bytes]).toEqual([0, 0, 0]);

  const stage = store({}, { after: emptied, epoch: EPOCH });
  const { count } = stage.state.events;
  const feed = (after: number): unknown => {
    const asked = encodeEtcdRequest({
      type: "feed",
      keys: intervalOfPrefix(NO_BYTES),
      after,
      withValues: false,
    });
    const outcome = call(stage, encodeOperation(OperationKind.Query, asked));
    return outcome.ok && decodeEtcdResult(outcome.result).answer;
  };
  expect([feed(count - 1), feed(count)]).toMatchObject([{ failure: "compacted" }, { changes: [] }]);
  call(stage, put("b", 1));
  expect([feed(count - 1), feed(count)]).toMatchObject([
    { failure: "compacted" },
    { changes: [{ number: count + 1 }] },
  ]);
});

test("an idle service of plain data frees its events in bounded steps", () => {
  const bell = defineService({
    name: "bell",
    initial: () => ({}),
    commands: {
      ring(_, times: number, context) {
        for (let i = 0; i < times; i += 1) context.emit("rung", i);
      },
    },
  });
  const first = new Stage({}, { service: bell.create() });
  expect(repeat(50, () => call(first, command(bell.command("ring", 100))))).toBe(50);
  const stage = new Stage(
    { retention: { events: 0 } },
    { service: bell.create(), after: first, epoch: EPOCH },
  );
  expect([settle(stage), stage.state.events.deleted]).toEqual([3, 5_000]);
});

test.each([
  [{ shareBytes: 1_000 }, [5, 5]],
  [{ retention: { idempotency: 2_000 } }, [5, 2]],
])("with %j, two identities get %j idempotency keys, and repeats are answered", (parameters, counts) => {
  const stage = store(parameters);
  expect(["ann", "bob"].map((name) => repeat(8, (round) => call(stage, keyed(round), name)))).toEqual(counts);
  expect(call(stage, keyed(0)).ok).toBe(true);
});

test.each([50_000, 0])(
  "a retention of %i deletes idempotency records in bounded steps, across restarts",
  (bytes) => {
    const first = store({});
    call(first, keyed(0, 600));
    repeat(3_000, (round) => call(first, keyed(round + 1)));
    const parameters = { retention: { idempotency: bytes } };
    let stage = store(parameters, { after: first, epoch: EPOCH });
    stage.agree(1_000);
    const steps = [1, 2, 3, 4, 5].map(() => {
      const { keys } = stage.state.keys.usage;
      stage = store(parameters, { after: stage });
      stage.agree(2_000);
      expect(call(stage, put("b", 1)).ok).toBe(true);
      return keys - stage.state.keys.usage.keys;
    });
    expect([Math.max(...steps), steps[4]]).toEqual([960, 0]);
    expect(stage.state.keys.bytes).toBeLessThanOrEqual(bytes);
    expect(stage.checkpoint().snapshot.bytes).toBeLessThan(bytes + 20_000);
    expect(call(stage, keyed(0, 600)).first !== undefined).toBe(bytes > 0);
  },
);

test("a record that exceeds an unchanged retention deletes no other", () => {
  const parameters = { retention: { idempotency: 1_000 } };
  const first = store(parameters);
  const count = repeat(5, (round) => call(first, keyed(0), `client ${round}`));
  const stage = store(parameters, { after: first, epoch: EPOCH });
  for (const millis of [2_000, 3_000, 4_000]) stage.agree(millis);
  expect([stage.state.keys.bytes > 1_000, stage.state.keys.usage.keys]).toEqual([true, count]);
});

test("full disks refuse a new lease, and let an old one expire", () => {
  const stage = store({});
  const grant = command(encodeRequest({ type: "grant", ttlMillis: 1_000 }));
  expect(call(stage, grant).ok).toBe(true);
  expect(call(onDisks(stage, 0), grant)).toMatchObject({ code: OutcomeCode.QuotaExceeded });
  for (const millis of [1_500, 2_000, 2_500]) stage.agree(millis);
  expect(stage.state.time.scheduled).toBe(0);
});

test("small disks bring checkpoints forward", () => {
  const stages = [store({}), onDisks(store({}), 40 * MIB)];
  const works = stages.map(({ state }) => new CheckpointWork(32 * MIB, state.quota, rulesOf()));
  for (const work of works) work.add(5 * MIB, 1, 0, 1);
  expect(works.map((work) => work.isCheckpointDue)).toEqual([false, true]);
});

test("nearly full disks take a checkpoint after 16 MiB of batches", () => {
  const stages = [store({}), onDisks(store({}), 900 * MIB)];
  const works = stages.map(({ state }) => new CheckpointWork(32 * MIB, state.quota, rulesOf()));
  for (const work of works) work.add(16 * MIB, 1, 0, 1);
  expect(works.map((work) => work.isCheckpointDue)).toEqual([false, true]);
});

test("a chosen retention may exceed the quota, and idempotency records leave half of small disks to the data", () => {
  const events = (parameters: Partial<Parameters>) =>
    configuredLimits({ quotaBytes: 8 * MIB, ...parameters }).events / MIB;
  expect([{}, { eventBytesKept: 20 * MIB }, { retention: { events: 30 * MIB } }].map(events)).toEqual([
    8, 20, 30,
  ]);
  const usage = { data: 0, other: 0, events: 0, history: 0, compacted: 0, replies: 0, idempotency: 0 };
  expect(fittedLimits(configuredLimits({}), usage, 60 * MIB).idempotency).toBe(30 * MIB);
});
