import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { Request } from "../../wire/clients/request.ts";
import { RequestQueue } from "./request-queue.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");

const limits = { pipeline: 3, bytesMax: 10_000, batchBytes: 1_000 };
const any = (): boolean => true;

function request(client: string, timestamp: number, bytes = 100): Request {
  const overhead = 32 + 6 + 4 + 4 + 64;
  const operations = [new Uint8Array(Math.max(0, bytes - overhead))];
  const fields = { client: client.repeat(32), timestamp, operations };
  return Request.create(fields, digestOf, () => new Uint8Array(64));
}

const spell = (requests: readonly Request[]): string[] =>
  requests.map(({ client, timestamp }) => `${client[0]}${timestamp}`);

test("a batch takes the oldest requests", () => {
  const queue = new RequestQueue(limits);
  for (const [client, timestamp] of [
    ["a", 1],
    ["b", 1],
    ["a", 2],
  ] as const)
    queue.add(request(client, timestamp), true);
  expect(spell(queue.take(any))).toEqual(["a1", "b1", "a2"]);
  expect(queue.empty).toBe(true);
});

test("a batch is full at its size; the request that crosses it still goes in", () => {
  const queue = new RequestQueue(limits);
  for (const client of ["a", "b", "c"]) queue.add(request(client, 1, 600), true);
  expect(queue.full).toBe(true);
  expect(spell(queue.take(any))).toEqual(["a1", "b1"]);
  expect(queue.full).toBe(false);
  expect(queue.queuedBytes).toBe(600);
});

test("the same request again is known, also while it is under way; once settled it is new", () => {
  const queue = new RequestQueue(limits);
  expect(queue.add(request("a", 1), true)).toBe("taken");
  expect(queue.add(request("a", 1), true)).toBe("known");
  queue.take(any);
  expect(queue.add(request("a", 1), true)).toBe("known");
  queue.settle("a".repeat(32), 1);
  expect(queue.add(request("a", 1), true)).toBe("taken");
});

test("a client may have as many requests here as the pipeline is long", () => {
  const queue = new RequestQueue(limits);
  for (const timestamp of [1, 2, 3]) expect(queue.add(request("a", timestamp), true)).toBe("taken");
  expect(queue.add(request("a", 4), true)).toBe("busy");
  expect(queue.add(request("b", 1), true)).toBe("taken");
  queue.settle("a".repeat(32), 2);
  expect(queue.add(request("a", 4), true)).toBe("taken");
});

test("a full queue takes no request of any client", () => {
  const queue = new RequestQueue({ ...limits, bytesMax: 1_000 });
  for (const client of ["a", "b"]) expect(queue.add(request(client, 1, 500), true)).toBe("taken");
  expect(queue.add(request("c", 1, 500), true)).toBe("busy");
  queue.take(any);
  expect(queue.add(request("c", 1, 500), true)).toBe("busy"); // Proposed is not executed.
  queue.settle("a".repeat(32), 1);
  expect(queue.add(request("c", 1, 500), true)).toBe("taken");
});

test("one client with a long pipeline gets half of the room, and the next client half of the rest", () => {
  const queue = new RequestQueue({ ...limits, pipeline: 100, bytesMax: 8_000 });
  const takenOf = (client: string): number =>
    Array.from({ length: 20 }, (_, index) => queue.add(request(client, index + 1, 500), true)).filter(
      (outcome) => outcome === "taken",
    ).length;
  expect(["a", "b", "c"].map(takenOf)).toEqual([8, 4, 2]);
});

test("requests of clients that others coordinate wait apart, and never keep out those that count here", () => {
  const queue = new RequestQueue({ ...limits, bytesMax: 1_000 });
  for (const client of ["a", "b", "c"]) expect(queue.add(request(client, 1, 400), false)).toBe("taken");
  expect(queue.empty).toBe(true);
  expect(queue.add(request("x", 1, 400), true)).toBe("taken");
  expect(queue.add(request("y", 1, 400), true)).toBe("taken");
  expect(spell(queue.take(any))).toEqual(["x1", "y1"]);
});

test("an adopted client's requests count now, in the order of their timestamps", () => {
  const queue = new RequestQueue(limits);
  queue.add(request("a", 2), false);
  queue.add(request("a", 1), false);
  queue.add(request("b", 1), false);
  queue.adopt("a".repeat(32));
  expect(spell(queue.take(any))).toEqual(["a1", "a2"]);
  expect(queue.empty).toBe(true);
});

test("adopting a client whose requests wait already takes none of them twice", () => {
  const queue = new RequestQueue(limits);
  queue.add(request("a", 1), true);
  queue.adopt("a".repeat(32));
  expect(spell(queue.take(any))).toEqual(["a1"]);
});

test("requests that this replica may no longer propose are kept until it may again", () => {
  const queue = new RequestQueue(limits);
  queue.add(request("a", 1), true);
  expect(queue.take(() => false)).toEqual([]);
  expect(queue.empty).toBe(true);
  queue.adopt("a".repeat(32));
  expect(spell(queue.take(any))).toEqual(["a1"]);
});

test("a request that its batch did not execute goes first in the next batch, or is dropped if it may not", () => {
  const queue = new RequestQueue({ ...limits, bytesMax: 450 });
  const one = request("a", 1);
  const two = request("b", 1);
  const three = request("c", 1);
  for (const each of [one, two, three]) queue.add(each, true);
  const batch = queue.take(any);
  queue.add(request("d", 1), true);
  queue.settle("a".repeat(32), 1);
  queue.giveBack(batch, ({ client }) => client.startsWith("b"));
  expect(queue.queuedBytes).toBe(220);
  expect(queue.add(request("e", 1, 150), true)).toBe("taken");
  expect(spell(queue.take(any))).toEqual(["b1", "d1", "e1"]);
  queue.giveBack(batch, any);
  expect(spell(queue.take(any))).toEqual(["b1"]);
});

test("a request that would take the encoded batch above 2 MiB begins the next batch", () => {
  const queue = new RequestQueue({ ...limits, bytesMax: 2 ** 26, batchBytes: 2 ** 20 });
  for (const [at, bytes] of [2 ** 20 - 1, 2 ** 20, 200].entries())
    queue.add(request("a", at + 1, bytes), true);
  expect([spell(queue.take(any)), spell(queue.take(any))]).toEqual([["a1"], ["a2"]]);
});

test("a request without a credit is proposed once it is released, unless it has executed or its client has left", () => {
  const queue = new RequestQueue({ ...limits, mayEnter: () => false });
  const requests = ["a", "b", "c"].map((client) => request(client, 1));
  for (const each of requests) queue.add(each, true);
  expect(queue.take(any)).toEqual([]);
  queue.settle("b".repeat(32), 1);
  expect(spell(queue.yield((client) => client[0] !== "c"))).toEqual(["c1"]);
  for (const each of [...requests, ...requests]) queue.release(each);
  expect(spell(queue.take(any))).toEqual(["a1"]);
});

test("the parked request of a client that moves here needs a credit too", () => {
  const queue = new RequestQueue({ ...limits, mayEnter: () => false });
  const parked = request("a", 1);
  queue.add(parked, false);
  queue.adopt(parked.client);
  expect([queue.empty, queue.release(parked)]).toEqual([true, true]);
});
