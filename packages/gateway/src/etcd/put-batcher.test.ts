import { DeadlineError } from "@destiny/client/client-errors";
import { encodeEtcdResult } from "@destiny/core/key-value/etcd/results";
import { ETCD_LIMITS } from "@destiny/core/key-value/limits";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { grpcErrorOf } from "./errors.ts";
import { EtcdStore } from "./etcd-store.ts";
import { PutBatcher } from "./put-batcher.ts";

let store: StoreInMemory;
let bed: GatewayBed;
let batcher: PutBatcher;

beforeEach(async () => {
  store = new StoreInMemory();
  bed = await GatewayBed.open(store);
  batcher = new PutBatcher(new EtcdStore(bed.context));
});

afterEach(() => bed.close());

/** Resolves with the revision, or with the message of the error. */
function put(key: string | Uint8Array, bytes = 1, lease = 0): Promise<unknown> {
  return batcher
    .put({ key: Buffer.from(key), value: Buffer.alloc(bytes), lease })
    .catch((error) => grpcErrorOf(error)?.message);
}

test("concurrent puts share operations up to the limits of a batch, and each put gets its own revision", async () => {
  const execute = vi.spyOn(store, "execute");
  const many = Array.from({ length: ETCD_LIMITS.putsMax + 1 }, () => put("a"));
  expect(await Promise.all(many)).toEqual(many.map((_, index) => index + 2));
  expect(execute).toHaveBeenCalledTimes(2);
  expect(await Promise.all(["a", "b", "c"].map((key) => put(key, 250_000)))).toEqual([131, 132, 133]);
  expect(execute).toHaveBeenCalledTimes(5);
});

test("a refused put does not fail the other puts of its batch", async () => {
  store.service.restrict([{ clients: [GatewayBed.KEY], read: [], write: ["a"] }]);
  const denied = "etcdserver: permission denied";
  const notFound = "etcdserver: requested lease not found";
  expect(await Promise.all([put("a"), put("b"), put("a")])).toEqual([2, denied, 3]);
  expect(await Promise.all([put("a"), put("a", 1, 7), put("a")])).toEqual([4, notFound, 5]);
});

test("a batch whose outcome is unknown is not sent again", async () => {
  bed.beforeExecution = vi.fn(() => Promise.reject(new DeadlineError("no reply", true)));
  expect(await Promise.all([put("a"), put("b")])).toEqual(Array(2).fill("etcdserver: request timed out"));
  expect(bed.beforeExecution).toHaveBeenCalledTimes(1);
});

test("a batch that the cluster does not answer holds back no later put", async () => {
  await put("a");
  bed.beforeExecution = vi.fn<() => Promise<void>>().mockReturnValueOnce(new Promise(() => undefined));
  void put("a");
  await expect.poll(() => bed.beforeExecution).toHaveBeenCalled();
  expect(await put("b")).toBe(3);
});

test.each([
  { seconds: 70, outcome: 2 },
  { seconds: 91, outcome: "etcdserver: request timed out" },
])("a put with a deadline of 60 s that a deletion puts off for $seconds s gives $outcome", async (row) => {
  let now = 0;
  const backend = { ...bed.context.backend, timing: { ...REAL_TIMING, runningMillis: () => now } };
  batcher = new PutBatcher(new EtcdStore({ ...bed.context, backend, deadlineMillis: 60_000 }));
  vi.spyOn(store, "apply").mockImplementationOnce(() => {
    now += row.seconds * 1_000;
    return encodeEtcdResult({ revision: 1, answer: { type: "deleting" } });
  });
  expect(await put("a")).toBe(row.outcome);
});
