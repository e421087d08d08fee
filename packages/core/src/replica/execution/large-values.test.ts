import { hash } from "node:crypto";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import { Verdict } from "../../agreement/agreement.ts";
import { encodeEtcdRequest } from "../../key-value/etcd/requests.ts";
import { LARGE_VALUE_BYTES_MAX } from "../../key-value/limits.ts";
import { encodeGet } from "../../key-value/plain-operations.ts";
import { needsOwnRequest } from "../../key-value/refusal.ts";
import { judgeBatch } from "../../ordering/batch-validity.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import type { Service } from "../../service/interface/service.ts";
import { PagedMap } from "../../service/storage/paged-map.ts";
import { decodeOutcome, OutcomeCode } from "../../wire/clients/reply.ts";
import { Request } from "../../wire/clients/request.ts";
import { LIMITS } from "../../wire/limits.ts";
import { encodeBatch, isWellFormedBatch } from "../../wire/peers/batch.ts";
import { Value } from "../../wire/value.ts";
import { RequestQueue } from "../intake/request-queue.ts";
import { OperationRunner } from "./operation-runner.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const KEY = "k".repeat(32);
const SESSION = KEY + "s".repeat(16);
const { largeBytesMax, operationBytesMax, requestBytesMax } = LIMITS;

function requestOf(client: string, sizes: readonly number[], timestamp = 1): Request {
  const operations = sizes.map((size) => new Uint8Array(size));
  const request = Request.create({ client, timestamp, operations }, digestOf, () => new Uint8Array(64));
  return Object.assign(request, { valid: true });
}

/** Runs one request. Returns "ok", "alone" or the code for each operation. */
function run(service: Service, ...operations: Uint8Array[]): unknown[] {
  const options = { service, hash: digestOf, explainsFailures: true };
  const occasion = { caller: KEY, origin: KEY, isScheduled: false, seq: 1, entry: 0, time: 1 };
  const results: Uint8Array[] = [];
  new OperationRunner(options).run(operations, occasion, results);
  return results.map((bytes) => {
    const outcome = decodeOutcome(bytes);
    if (outcome.ok) return "ok";
    return needsOwnRequest(outcome.text) ? "alone" : outcome.code;
  });
}

test.each([
  ["the largest operation in a session", true, SESSION, [largeBytesMax]],
  ["one byte more", false, SESSION, [largeBytesMax + 1]],
  ["a large operation without a session", false, KEY, [operationBytesMax + 1]],
  ["a large operation beside another", false, SESSION, [operationBytesMax + 1, 1]],
  ["a bundle above 1 MiB", false, SESSION, [operationBytesMax, operationBytesMax]],
])("a batch with %s is well-formed: %s", (_, expected, client, sizes) => {
  const { bytes } = encodeBatch([requestOf(client, sizes)], digestOf);
  expect(isWellFormedBatch(Value.of(bytes, digestOf), digestOf)).toBe(expected);
});

test("a proposal with a large operation is accepted", () => {
  const batch = encodeBatch([requestOf(SESSION, [largeBytesMax])], digestOf);
  expect(judgeBatch(batch, digestOf)).toBe(Verdict.Accept);
});

test("a batch ends before a request that would overflow it, and keeps the client's order", () => {
  const queue = new RequestQueue({ pipeline: 8, bytesMax: 2 ** 26, batchBytes: 524_288 });
  for (const [index, size] of [300_000, largeBytesMax, 1].entries())
    queue.add(requestOf(SESSION, [size], index + 1), true);
  const take = (): number[] => queue.take(() => true).map(({ timestamp }) => timestamp);
  expect([take(), queue.queuedRequests, take(), take()]).toEqual([[1], 2, [2], [3]]);
});

test("a queue with the lowest intakeBytesMax takes one large request of a client at a time", () => {
  const queue = new RequestQueue({ pipeline: 8, bytesMax: requestBytesMax, batchBytes: 524_288 });
  const added = [1, 2].map((timestamp) => queue.add(requestOf(SESSION, [largeBytesMax], timestamp), true));
  expect(added).toEqual(["taken", "busy"]);
});

test("the store refuses a large result in a bundle without a change, and returns it alone", () => {
  const { service } = new StoreInMemory();
  const key = Uint8Array.of(97);
  const swap = (bytes: number): Uint8Array => {
    const success = [
      { type: "put", key, value: new Uint8Array(bytes), lease: 0, withPrevious: true },
    ] as const;
    return encodeOperation(
      OperationKind.Command,
      encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] }),
    );
  };
  const get = encodeOperation(OperationKind.Query, encodeGet("a"));
  const keys = { start: key, end: Uint8Array.of(98) };
  const changes = encodeOperation(
    OperationKind.Query,
    encodeEtcdRequest({ type: "changes", keys, after: 2, withValues: true }),
  );
  expect(run(service, swap(LARGE_VALUE_BYTES_MAX))).toEqual(["ok"]);
  expect(run(service, swap(1), get)).toEqual(["alone", "alone"]);
  expect([get, swap(1), changes].flatMap((each) => run(service, each))).toEqual(["ok", "ok", "ok"]);
  expect(run(service, changes, get)).toEqual(["alone", "ok"]);
});

test("another service keeps the usual limits of operations and results", () => {
  const echo = (bytes: Uint8Array): Uint8Array => bytes;
  const service = { apply: echo, query: echo, state: new PagedMap() };
  expect(run(service, new Uint8Array(operationBytesMax))).toEqual([OutcomeCode.ResultTooLarge]);
  expect(run(service, new Uint8Array(operationBytesMax + 1))).toEqual([OutcomeCode.Malformed]);
});
