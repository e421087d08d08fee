import { saltOf } from "@destiny/client/idempotency-key";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { request, Stage } from "@destiny/testkit/time/stage";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "./connect.ts";
import { Connection } from "./connection.ts";
import { KeyedCalls, type KeyedSettings } from "./keyed-calls.ts";

const seed = new Uint8Array(32);
const once = { idempotencyKey: "k" };

/** A connection to a replica's execution of the store. */
function open(settings: Partial<KeyedSettings> = {}) {
  const service = new KeyValue();
  const stage = new Stage({}, { service, overrides: { keyShareBytes: 2_000 } });
  let timestamp = 0;
  let now = Date.now();
  const run = (operation: Uint8Array) => {
    timestamp += 1;
    const [results] = stage.execute(request(GatewayBed.KEY, timestamp, [operation]));
    return decodeOutcome((results ?? stage.execute(...stage.readings(now)).flat())[0] as Uint8Array);
  };
  const reply = { client: "", timestamp: 0, seq: 0, entry: 0, proof: null };
  const { execute } = new KeyedCalls(
    async ({ bytes }) => ({ reply: { ...reply, outcomes: [run(bytes)] }, position: 0 }),
    {
      salt: saltOf(seed),
      timeoutMillis: 30_000,
      ageMillis: undefined,
      isOrdered: true,
      epoch: () => ({ featureLevel: NEWEST_FEATURE_LEVEL }),
      ...settings,
    },
  );
  const pass = (millis: number): void => {
    for (const step of [1_000, 1_000, millis]) {
      now += step;
      stage.agree(now);
    }
  };
  return { db: new Connection({ id: "", execute, close: async () => undefined }), service, run, pass };
}

test("each write of the store executes once, and reads ignore the key", async () => {
  const { db } = open();
  const { id: lease } = await db.grantLease(60_000);
  const writes = [
    (key: object) => db.put("a", "1", key),
    (key: object) => db.put("b", "1", { ...key, lease }),
    (key: object) => db.compareAndSwap("c", null, "1", key),
    (key: object) => db.delete("a", key),
    (key: object) => db.deleteRange({ ...key, prefix: "c" }),
    (key: object) => db.grantLease(60_000, key),
    (key: object) => db.revokeLease(lease, key),
  ];
  expect((await db.range({ idempotencyKey: "0" })).entries).toEqual([]);
  for (const [index, write] of writes.entries()) {
    const key = { idempotencyKey: `${index}` };
    const { value, replayed } = await write(key).withReplayed();
    expect([replayed, await write(key).withReplayed()]).toEqual([false, { value, replayed: true }]);
  }
  await expect(db.put("a", "2", { idempotencyKey: "0" })).rejects.toMatchObject({
    code: "IDEMPOTENCY_KEY_REUSED",
  });
  expect(await db.get("a", { idempotencyKey: "0" })).toBeUndefined();
});

test("HTTP and the library get each other's outcomes of the store", async () => {
  const { db, service, run } = open();
  const owner = { identity: "", salt: saltOf(seed), journal: "unused.idempotency" };
  const idempotency = { owner, warn: expect.unreachable };
  const bed = await GatewayBed.open({ service, events: [], execute: run }, { idempotency });
  onTestFinished(() => bed.close());
  await db.put("a", "1", once);
  expect((await bed.ask("PUT /kv/a", "1", { "Idempotency-Key": "k" })).status).toBe(201);
  const removal = { success: [{ delete: "a" }] };
  await bed.ask("POST /txn", JSON.stringify(removal), { "Idempotency-Key": "t" });
  expect((await db.transaction(removal, { idempotencyKey: "t" })).results).toMatchObject([{ existed: true }]);
});

test("a repeat executes again only after the key's age", async () => {
  const { db, pass } = open({ ageMillis: 7_200_000 });
  await db.put("a", "1", once);
  pass(7_200_000);
  expect(await db.put("a", "1", once)).toBe(false);
  pass(60_000);
  expect(await db.put("a", "1", once)).toBe(true);
});

test.each([
  [NEWEST_FEATURE_LEVEL, 24],
  [OLDEST_FEATURE_LEVEL, 1],
])("without an age, a key of level %i lasts %i hours", async (featureLevel, hours) => {
  const { db, pass } = open({ epoch: () => ({ featureLevel }) });
  await db.put("a", "1", once);
  pass(hours * 3_600_000);
  expect(await db.put("a", "1", once)).toBe(false);
  pass(60_000);
  expect(await db.put("a", "1", once)).toBe(true);
});

test("a clock that is behind does not change the order of calls", async () => {
  const { db, pass } = open({ ageMillis: 1_000 });
  // The agreed time advances only when something is due, such as the expiry of this key.
  await db.put("a", "0", once);
  pass(600_000);
  const put = (value: string) => db.put("a", value, { idempotencyKey: value }).catch((error) => error.code);
  expect(await Promise.all(["1", "2"].map(put))).toEqual(["TIMEOUT", true]);
  expect(await Promise.all(["1", "3"].map(put))).toEqual([true, true]);
});

test("a full share refuses new keys until retryAfterMillis, and answers repeats", async () => {
  const { db, pass } = open();
  for (let key = 0; key < 11; key += 1) await db.put("a", "1", { idempotencyKey: `${key}` });
  const error = await db.put("a", "1", once).catch((reason) => reason);
  expect([error.code, await db.put("a", "1", { idempotencyKey: "0" })]).toEqual(["LIMIT_EXCEEDED", false]);
  pass(error.retryAfterMillis);
  expect(await db.put("a", "1", once)).toBe(true);
});

test.each([
  ...["", "é", "a\n", "k".repeat(256), 7, null].map((key) => [key, "BAD_ARGUMENT", {}] as const),
  ["k", "BAD_CONFIGURATION", { salt: undefined }] as const,
])("the key %j gets %s, and nothing executes", async (key, code, settings) => {
  const { db } = open(settings);
  await expect(db.put("a", "1", { idempotencyKey: key as string })).rejects.toMatchObject({ code });
  expect(await db.get("a")).toBeUndefined();
});

test.each([60, 604_800_001, Number.NaN])("connect refuses the age %d", (idempotencyAgeMillis) =>
  expect(connect({}, { idempotencyAgeMillis })).rejects.toThrow("idempotencyAgeMillis must be"),
);
