import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { FORMER_RECEIPT } from "@destiny/core/replica/execution/keyed-runner";
import { encodeKeyedCommand, type KeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { KEY_LIMITS } from "@destiny/core/replica/state/retention/key-limits";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { isTemporaryRefusal } from "@destiny/core/traits/temporary-outcome";
import { decodeOutcome, type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { DISK_ROUND } from "@destiny/core/wire/peers/clock-reading";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { expect, test, vi } from "vitest";
import { keyOf, request, Stage } from "./stage.ts";

const START = 1_000_000;
let timestamp = 0;

const digest = (key: number): Uint8Array => encodeUtf8(`${key}`.padEnd(16));
const open = (options: ConstructorParameters<typeof Stage>[1] = {}): Stage =>
  new Stage({}, { service: new KeyValue(), ...options });

function keyed(key: number, fields: Partial<KeyedCommand> = {}): Uint8Array {
  const command = { key: digest(key), former: [], fingerprint: digest(0), body: encodePut("a", digest(0)) };
  return encodeKeyedCommand({ ...command, keepSeconds: 60, notAfter: 1_000 * START, ...fields });
}

function call(stage: Stage, operation: Uint8Array, client = "ada"): Outcome {
  timestamp += 1;
  const [results] = stage.execute(request(client, timestamp, [operation]));
  const [result] = results ?? stage.execute(...stage.readings(START)).flat();
  return decodeOutcome(result as Uint8Array);
}

test("a keyed command executes without the agreed time, and its repeat names the first slot", () => {
  const stage = open();
  const first = call(stage, keyed(1));
  expect([first.ok, first.first, stage.state.time.now]).toEqual([true, undefined, 0]);
  expect(call(stage, keyed(1))).toEqual({ ...first, first: { seq: 1, entry: 0 } });
  for (const other of [{ fingerprint: digest(1) }, { body: encodePut("b", digest(0)) }])
    expect(call(stage, keyed(1, other))).toMatchObject({ code: OutcomeCode.KeyReused });
  expect(call(stage, keyed(1), "bob").first).toBeUndefined();
});

test("a command that asks learns its slot, although its request ends in a later one", () => {
  const stage = open();
  const asking = keyed(1, { asksPosition: true });
  const waiting = encodeOperation(OperationKind.Receipt, keyed(3));
  timestamp += 1;
  expect(stage.execute(request("ada", timestamp, [asking, keyed(2), waiting]))).toEqual([]);
  const outcomes = stage
    .execute(...stage.readings(START))
    .flat()
    .map(decodeOutcome);
  expect(outcomes.map(({ first }) => first)).toEqual([
    { seq: 1, entry: 0, isNew: true },
    undefined,
    undefined,
  ]);
  for (const repeat of [asking, keyed(1)]) expect(call(stage, repeat).first).toEqual({ seq: 1, entry: 0 });
  const refused = call(stage, encodeOperation(OperationKind.Receipt, asking));
  expect(refused).toEqual({ ok: false, code: OutcomeCode.Malformed });
});

test("a keyed command is malformed when it is cut short, and beyond its limits", () => {
  const malformed = { ok: false, code: OutcomeCode.Malformed };
  const stage = open();
  const former = new Array(KEY_LIMITS.formerMax + 1).fill({ identity: keyOf("bob"), key: digest(1) });
  const cut = Array.from({ length: 43 }, (_, index) => keyed(1).subarray(0, index + 1));
  for (const each of [...cut, keyed(1, { former }), keyed(1, { keepSeconds: KEY_LIMITS.keepSecondsMax + 1 })])
    expect(call(stage, each)).toEqual(malformed);
  expect(stage.state.keys.isEmpty).toBe(true);
});

test("keys of mixed ages expire each at its time, with equal digests at a replica that restarts every second", () => {
  const steady = open();
  let restarted = open();
  for (let key = 0; key < 40; key += 1) {
    const sent = request(`client ${key % 3}`, key + 1, [keyed(key, { keepSeconds: (key * 17) % 40 })]);
    for (const stage of [steady, restarted]) stage.execute(sent);
  }
  for (let second = 0; second < 42; second += 1) {
    restarted = open({ after: restarted });
    for (const stage of [steady, restarted]) stage.agree(START + 1_000 * second);
    expect(steady.state.keys.usage.keys).toBe(Math.min(40, 41 - second));
    expect(restarted.checkpoint().root).toBe(steady.checkpoint().root);
  }
  expect([steady.state.keys.usage.bytes, steady.state.executor.rounds.isAwaited]).toEqual([0, false]);
  for (let key = 0; key < 40; key += 1) {
    timestamp += 40;
    expect(call(steady, keyed(key), `client ${key % 3}`).first).toBeUndefined();
  }
});

test("readings from before a command do not shorten the life of its key", () => {
  const stage = open();
  const old = stage.readings(START);
  call(stage, keyed(1));
  stage.execute(...old);
  for (const millis of [0, 60_000]) stage.agree(2 * START + millis);
  expect(call(stage, keyed(1)).first).toBeDefined();
});

test("an attempt that was withheld until its key has expired does not execute", () => {
  const stage = open();
  const attempt = keyed(1, { notAfter: START + 10_000 });
  call(stage, attempt);
  for (const millis of [0, 1_000, 62_000]) stage.agree(START + millis);
  expect(call(stage, attempt)).toMatchObject({ code: OutcomeCode.AttemptTooOld });
});

test("one round deletes a bounded number of keys, and the next round the rest", () => {
  const stage = open();
  for (let key = 0; key < 1_200; key += 1) call(stage, keyed(key));
  for (const millis of [0, 1_000, 62_000]) stage.agree(START + millis);
  expect(stage.state.keys.usage.keys).toBeGreaterThan(100);
  stage.agree(START + 62_000);
  expect(stage.state.keys.isEmpty).toBe(true);
});

test("an identity that has used up its share leaves room for another", () => {
  const stage = open({ overrides: { keyShareBytes: 1_000 } });
  const accepted = (client: string) =>
    [1, 2, 3, 4, 5, 6, 7].filter((key) => call(stage, keyed(key), client).ok);
  expect([accepted("ada").length, accepted("bob").length]).toEqual([5, 2]);
});

test("large outcomes fill an identity's part of the room on the disks, after which new keys are refused and repeats are answered", () => {
  const service = new KeyValue();
  vi.spyOn(service, "apply").mockReturnValue(new Uint8Array(262_144));
  const stage = open({ service });
  stage.execute(...[0, 1].map((host) => stage.reading(`host ${host}`, 1_000_000, { round: DISK_ROUND })));
  let key = 0;
  while (call(stage, keyed(key)).ok) key += 1;
  expect([key, call(stage, keyed(key))]).toMatchObject([32, { code: OutcomeCode.KeysFull }]);
  expect(call(stage, keyed(0)).ok).toBe(true);
});

test("a repeat for a receipt has the first stamp, which no other identity gets", () => {
  const stage = open();
  const former = [{ identity: keyOf("ada"), key: digest(1) }];
  const operation = encodeOperation(OperationKind.Receipt, keyed(1, { former }));
  call(stage, operation);
  stage.agree(START + 5_000);
  expect(call(stage, operation)).toMatchObject({ ok: true, stamp: { time: START }, first: { seq: 2 } });
  expect(call(stage, operation, "bob")).toEqual({
    ok: false,
    code: OutcomeCode.KeyReused,
    text: FORMER_RECEIPT,
  });
});

test.each([
  [5, "", true],
  [6, "", true],
  [1, "key-value LIMIT_EXCEEDED: a client may have 10 leases", true],
  [1, 'no\n{"versions":{"client":"2","service":"1"}}', true],
  [1, "the account is empty", false],
  [3, "", false],
])("whether the failure %i %j is temporary: %s", (code, text, expected) => {
  expect(isTemporaryRefusal({ ok: false, code: code as OutcomeCode, text })).toBe(expected);
});
