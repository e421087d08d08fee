import { replyFromJson } from "@destiny/client/proofs/reply-json";
import type { VerifiedReply } from "@destiny/client/proofs/verified-reply";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import type { TimeAnswer } from "@destiny/core/replica/execution/invocation/occasion";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import type { Service } from "@destiny/core/service/interface/service";
import { refusal } from "@destiny/core/service/values/refusal";
import { decodeOutcome, encodeOutcome, isStamped } from "@destiny/core/wire/clients/reply";
import { LIMITS } from "@destiny/core/wire/limits";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { Bundler } from "@destiny/testkit/client/bundler";
import { expect, test } from "vitest";
import { Connection } from "./connection.ts";
import { defineService } from "./define-service.ts";

const CALLER = "c".repeat(32);
const NOW = 1_800_000_000_000;
const PROOF = { root: CALLER, aggregate: new Uint8Array(1), index: 0, count: 1, path: [] };

interface Setting {
  readonly proves?: boolean;
  readonly time?: TimeAnswer;
}

/** A connection whose requests go through the bundler to one replica's runner. Nothing is certified. */
function open(service: Service, { proves = true, time = NOW }: Setting = {}) {
  const parameters = { featureLevel: NEWEST_FEATURE_LEVEL };
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const runner = new OperationRunner({ service, hash: digestOf, explainsFailures: true, parameters });
  /** For each request, the kinds of its operations. */
  const requests: number[][] = [];
  const submit = async (given: Uint8Array | readonly Uint8Array[]): Promise<VerifiedReply> => {
    const operations = given instanceof Uint8Array ? [given] : given;
    const seq = requests.push(operations.map(([kind = -1]) => kind));
    const results: Uint8Array[] = [];
    runner.run(
      operations,
      { caller: CALLER, origin: CALLER, isScheduled: false, seq, entry: 0, time },
      results,
    );
    return {
      client: CALLER,
      timestamp: seq,
      seq,
      entry: 0,
      outcomes: results.map(decodeOutcome),
      proof: PROOF,
    };
  };
  const bundler = new Bundler({ submit });
  const db = new Connection({
    id: "63".repeat(32),
    issuer: { id: "ab".repeat(32), proves },
    execute: ({ bytes }, _options, receipt) => bundler.execute(bytes, { deadlineMillis: 5_000, receipt }),
    close: async () => undefined,
  });
  return { db, requests };
}

/** A service that answers every command with these bytes, and the call of its one command. */
function answering(result: Uint8Array) {
  const { db } = open({ state: new KeyValue().state, apply: () => result, query: () => result });
  return db.execute(() => ({ bytes: Uint8Array.of(0, 0xff) }), {
    encoding: "bytes",
    decode: (bytes) => bytes,
  });
}

const till = defineService({
  name: "till",
  initial: () => ({ total: 0 }),
  commands: {
    add(state, { amount }: { amount: number }) {
      state.total += amount;
      if (amount < 0) throw new Error("no refunds");
      return state.total;
    },
  },
  queries: { total: ({ total }) => total },
});

test("a receipt has the caller, the call, the time and the outcome, and the call still gives its value", async () => {
  const { db } = open(till.create());
  const call = till(db).add({ amount: 5 });
  const asked = { caller: db.id, kind: "command", name: "add", args: { amount: 5 }, time: NOW };
  expect(await call.withReceipt()).toMatchObject({ ...asked, outcome: { ok: true, value: 5 } });
  expect(await call).toBe(5);
  expect(await call.withReceipt()).toMatchObject(asked);
  const query = { kind: "query", name: "total", args: null, outcome: { ok: true, value: 5 } };
  expect(await till(db).total().withReceipt()).toMatchObject(query);
});

test("a refused command has a receipt, and has changed nothing", async () => {
  const { db } = open(till.create());
  const { outcome } = await till(db).add({ amount: -1 }).withReceipt();
  expect(outcome).toEqual({ ok: false, code: "SERVICE_FAILED", message: "no refunds" });
  expect(await till(db).total()).toBe(0);
});

test("a receipt shows nothing of the calls around it, which keep their order", async () => {
  const { db, requests } = open(new KeyValue());
  const [, , receipt, last] = await Promise.all([
    db.put("a", "secret"),
    db.get("a"),
    db.put("a", "public").withReceipt(),
    db.get("a"),
  ]);
  expect(requests).toEqual([[0, 1], [4], [1]]);
  expect(receipt).toMatchObject({
    name: "put",
    args: { key: "a", value: "public" },
    outcome: { value: true },
  });
  expect(receipt.reply["results"]).toHaveLength(1);
  expect(last).toBe("public");
  expect(JSON.parse(JSON.stringify(receipt))).toStrictEqual(receipt);
});

test("withReceipt after the call was sent says whether the call has executed", async () => {
  const { db } = open(till.create());
  const good = till(db).add({ amount: 1 });
  const bad = till(db).add({ amount: -1 });
  await Promise.allSettled([good, bad]);
  const late = { code: "NO_RECEIPT", message: expect.stringContaining("before any await") };
  await expect(good.withReceipt()).rejects.toMatchObject({ ...late, mayHaveExecuted: true });
  await expect(bad.withReceipt()).rejects.toMatchObject({ ...late, mayHaveExecuted: false });
});

test.each([
  ["with plain replies", { proves: false }, "NO_PROOF", "Nothing was sent"],
  ["without an agreed time", { time: "the clocks disagree" }, "NO_RECEIPT", "the clocks disagree"],
])("a cluster %s executes no call for a receipt, and says why", async (_name, setting, code, text) => {
  const { db } = open(new KeyValue(), setting);
  const expected = { code, message: expect.stringContaining(text), mayHaveExecuted: false };
  await expect(db.put("a", "1").withReceipt()).rejects.toMatchObject(expected);
  expect(await db.get("a")).toBeUndefined();
});

test("a service cannot make a stamp of its result", async () => {
  const stamp = { operation: CALLER, time: 1 };
  const forged = encodeOutcome({ ok: true, result: new Uint8Array(0), stamp });
  expect(isStamped(forged)).toBe(true);
  expect(decodeOutcome(encodeOutcome({ ok: true, result: forged })).stamp).toBeUndefined();
  expect(await answering(forged).withReceipt()).toMatchObject({ time: NOW, name: "", args: { hex: "ff" } });
});

test("the largest result has a receipt, and the receipt of a larger one says that the command has executed", async () => {
  const { reply } = await answering(new Uint8Array(LIMITS.resultBytesMax)).withReceipt();
  expect(replyFromJson(reply).outcomes[0]).toMatchObject({ ok: true, stamp: { time: NOW } });
  const { outcome } = await answering(new Uint8Array(LIMITS.resultBytesMax + 1)).withReceipt();
  expect(outcome).toEqual({ ok: true, value: null, tooLarge: true });
});

const tooMuch = refusal<{ limit: number }>("TOO_MUCH");
const laterTill = defineService({
  name: "till",
  version: 2,
  previous: till,
  initial: () => ({}),
  commands: { pay: (_state, cents: number) => (cents > 9 ? tooMuch({ limit: 9 }, "too much") : cents) },
});

test("a receipt has a version, which a saved receipt has only in its certified bytes", async () => {
  const receipt = await laterTill(open(laterTill.create()).db).pay(1).withReceipt();
  expect(receipt.version).toBe("2");
  expect(Object.keys(receipt)).not.toContain("version");
});

test("a receipt shows the code and data of a refusal, and the versions of a call that was not taken", async () => {
  const payAt = (service: Service) => laterTill(open(service).db).pay(10).withReceipt();
  expect((await payAt(laterTill.create())).outcome).toEqual({
    ok: false,
    code: "SERVICE_FAILED",
    message: "too much",
    refusal: { code: "TOO_MUCH", data: { limit: 9 } },
  });
  const versions = { client: "2", service: "1" };
  expect((await payAt(till.create())).outcome).toMatchObject({ code: "OTHER_VERSION", versions });
});
