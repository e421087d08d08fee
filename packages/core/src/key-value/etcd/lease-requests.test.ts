import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, onTestFinished, test } from "vitest";
import { MalformedOperation } from "../../service/interface/service.ts";
import { decodeUtf8, encodeUtf8 } from "../../wire/utf8.ts";
import { intervalOfPrefix, NO_BYTES } from "../bytes.ts";
import { describeOperation } from "../describe.ts";
import type { EtcdLeaseId } from "../lease-id.ts";
import { LEASE_LIMITS } from "../limits.ts";
import { encodeRequest, type Operator } from "../requests.ts";
import { decodeChange, decodeResult } from "../results.ts";
import { type EtcdRequest, type EtcdStep, type EtcdTransaction, encodeEtcdRequest } from "./requests.ts";
import { decodeEtcdResult, type EtcdAnswer } from "./results.ts";

const ANN = "a".repeat(32);
const BOB = "b".repeat(32);
const ALL = intervalOfPrefix(NO_BYTES);
const GRANT = { type: "lease", request: { type: "grant", ttlMillis: 60_000 } } as const;
const LIST = { type: "leasePage", from: 0 } as const;
const steps = (...success: EtcdStep[]): EtcdTransaction => ({
  type: "transaction",
  compare: [],
  success,
  failure: [],
});
const put = (key: string, lease: EtcdLeaseId | null): EtcdRequest =>
  steps({ type: "put", key: encodeUtf8(key), value: Uint8Array.of(1), lease, withPrevious: false });
const range = (revision: number): EtcdRequest =>
  steps({ type: "range", keys: ALL, revision, take: 9_999, withValues: true });
const about = (chosen: EtcdLeaseId, type: "keepAlive" | "revoke"): EtcdRequest => ({
  type: "lease",
  request: { type, lease: 1 },
  chosen,
});
const compare = (operator: Operator, operand: EtcdLeaseId): EtcdRequest => ({
  ...steps(),
  compare: [{ keys: ALL, target: "lease", operator, operand }],
});

function ask(store: StoreInMemory, request: EtcdRequest, caller = ANN): EtcdAnswer {
  return decodeEtcdResult(store.apply(encodeEtcdRequest(request), caller)).answer;
}

function lowerLimits(limits: Partial<Record<keyof typeof LEASE_LIMITS, number>>): void {
  const before = { ...LEASE_LIMITS };
  Object.assign(LEASE_LIMITS, limits);
  onTestFinished(() => void Object.assign(LEASE_LIMITS, before));
}

test.each([7, -1n, 2n ** 47n + 1n, 2n ** 63n - 1n, -(2n ** 63n)])(
  "a lease with the chosen id %s serves only its owner, and old revisions show the id after its end",
  (chosen) => {
    const store = new StoreInMemory();
    ask(store, { ...GRANT, chosen });
    expect(ask(store, { ...GRANT, chosen }, BOB)).toMatchObject({ failure: "lease exists" });
    for (const request of [put("a", chosen), about(chosen, "keepAlive"), about(chosen, "revoke")])
      expect(() => ask(store, request, BOB)).toThrow(/ACCESS_DENIED/);
    ask(store, put("a", chosen));
    ask(store, put("a", null));
    const shown = { results: [{ entries: [{ revisions: { version: 2, chosenLease: chosen } }] }] };
    expect(ask(store, range(0))).toMatchObject(shown);
    expect(ask(store, LIST)).toMatchObject({ leases: [chosen] });
    expect(ask(store, compare("=", chosen))).toMatchObject({ succeeded: true });
    expect(ask(store, compare("=", BigInt(chosen) ^ 1n))).toMatchObject({ succeeded: false });
    expect(ask(store, compare("<", 0))).toMatchObject({ succeeded: chosen < 0 });
    // Released programs read these events.
    expect(decodeChange(store.events[1]?.data ?? NO_BYTES).stored?.revisions).not.toHaveProperty(
      "chosenLease",
    );
    expect(JSON.stringify(describeOperation(encodeEtcdRequest(put("a", chosen))))).toContain(`${chosen}`);

    store.advance(60_000);
    expect(() => ask(store, put("a", chosen))).toThrow(/LEASE_NOT_FOUND/);
    expect(ask(store, { ...GRANT, chosen }, BOB)).toMatchObject({ type: "lease" });
    expect(ask(store, range(3))).toMatchObject(shown);
    expect(ask(store, range(0))).toMatchObject({ results: [{ count: 0 }] });
  },
);

test("assigned ids pass over chosen ids, and those of etcd's API have a letter in hexadecimal", () => {
  const store = new StoreInMemory();
  for (const chosen of [3, 11]) ask(store, { ...GRANT, chosen });
  expect(decodeResult(store.apply(encodeRequest(GRANT.request)))).toMatchObject({ lease: 4 });
  expect(ask(store, { ...GRANT, chosen: 4 })).toMatchObject({ failure: "lease exists" });
  for (let count = 0; count < 6; count += 1) ask(store, GRANT);
  expect(ask(store, LIST)).toMatchObject({ leases: [3, 11, 0xa, 0xc, 0xd, 0xe, 0xf, 0x1a] });
});

test("no client can choose the id 0", () => {
  expect(() => ask(new StoreInMemory(), { ...GRANT, chosen: 0 })).toThrow(MalformedOperation);
});

test("after a restore, a chosen id is unusable until its lease has run out", () => {
  const store = new StoreInMemory();
  ask(store, { ...GRANT, chosen: 7 });
  store.restoreMark = 5_000;
  expect(() => ask(store, about(7, "keepAlive"))).toThrow(/before the cluster was restored/);
  expect(ask(store, LIST)).toMatchObject({ leases: [] });
  expect(ask(store, { ...GRANT, chosen: 7 })).toMatchObject({ failure: "lease exists" });
  store.advance(60_000);
  ask(store, { ...GRANT, chosen: 7 });
  expect(ask(store, about(7, "keepAlive"))).toMatchObject({ type: "lease" });
});

test("an identity at its quota of leases leaves room for another, and a revocation frees its scheduled check", () => {
  lowerLimits({ perClientMax: 4, pageMax: 3 });
  const store = new StoreInMemory();
  for (const caller of [ANN, ANN, ANN, ANN]) ask(store, GRANT, caller);
  expect(() => ask(store, GRANT)).toThrow(/LIMIT_EXCEEDED.*share of the leases, with 4/);
  ask(store, about(10, "revoke"));
  expect(store.scheduled).toBe(3);
  for (const caller of [ANN, BOB, BOB]) ask(store, GRANT, caller);
  expect(ask(store, LIST)).toMatchObject({ leases: [11, 12, 13], next: 14 });
  expect(ask(store, { ...LIST, from: 14 })).toMatchObject({ leases: [14, 15, 26], next: 0 });
  expect(() => ask(store, { type: "leases" })).toThrow(/upgrade the gateway/);
});

test("the pages of a full lease have each readable key once, and name no other key", () => {
  lowerLimits({ keysMax: 1_100 });
  const store = new StoreInMemory();
  store.service.restrict([
    { clients: [ANN], read: [], write: [""] },
    { clients: [BOB], read: ["20", "10", "101"], write: [] },
  ]);
  ask(store, GRANT);
  const names = Array.from({ length: 1_100 }, (_, index) => `${1_000 + index}`);
  for (const name of names) ask(store, put(name, 10));
  expect(() => ask(store, put("more", 10))).toThrow(/is full/);
  const page = (from: string, caller: string): unknown => {
    const answer = ask(store, { type: "leaseKeys", lease: 10, from: encodeUtf8(from) }, caller);
    return (
      answer.type === "leaseKeys" && [answer.keys.map(decodeUtf8), answer.next && decodeUtf8(answer.next)]
    );
  };
  expect(page("", ANN)).toEqual([names.slice(0, 1_000), "2000"]);
  expect(page("2000", ANN)).toEqual([names.slice(1_000), null]);
  expect(page("", BOB)).toEqual([names.filter((name) => name[1] === "0"), null]);
});
