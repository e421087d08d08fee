import { expect, test } from "vitest";
import { UploadQueue } from "./upload-queue.ts";

const BYTES = 100_000;

/** A queue at which the clients "0", "1" and so on have asked. */
function stageOf(clients: number, rate = 0) {
  let now = 0;
  const told = new Map<string, number>();
  const queue = new UploadQueue({
    now: () => now,
    rate: () => rate,
    holdsRequestOf: () => false,
    tell: (client, wait) => void told.set(client, wait),
  });
  for (let i = 0; i < clients; i += 1) queue.ask(`${i}`, BYTES);
  const pass = (seconds: number, areAsking = true): void => {
    now += seconds * 1e6;
    if (areAsking) for (const client of queue.waiting.keys()) queue.ask(client, BYTES);
    queue.renew();
  };
  return { queue, told, pass };
}

test.each([
  [0, 2],
  [1e6, 10],
])("at %i bytes a second, %i clients get a permit at once", (rate, count) => {
  expect([...stageOf(20, rate).told.values()].filter((wait) => wait === 0)).toHaveLength(count);
});

test("the permit of an executed or withdrawn request goes to the client that has waited longest", () => {
  const { queue } = stageOf(6);
  queue.onExecuted("0", BYTES);
  queue.ask("1", 0);
  expect([...queue.permitted.keys()]).toEqual(["2", "3"]);
});

test("behind 20 requests of which one executes each second, the queue is contended and the wait is 20 s", () => {
  const { queue, told, pass } = stageOf(30);
  for (let i = 0; i < 8; i += 1) {
    queue.onExecuted(`${i}`, BYTES);
    pass(1);
  }
  queue.ask("new", BYTES);
  expect([told.get("new"), queue.isContended]).toEqual([20e6, true]);
});

test("a full queue of names that never send answers no further name, and is empty after 25 s", () => {
  const { queue, told, pass } = stageOf(17_000);
  expect(told.size).toBe(16_384);
  for (let i = 0; i < 5; i += 1) pass(5);
  expect(queue.waiting.size).toBe(0);
});

test("clients that are silent for 10 s lose their places", () => {
  const { queue, pass } = stageOf(5);
  pass(10, false);
  expect([queue.waiting.size, queue.permitted.size]).toEqual([0, 0]);
});

test.each([
  [4, 0],
  [0.5, 0],
  [4, 3_000],
])("500 keys that hold each permit for %d s and send %i bytes delay nobody after 25 s", (seconds, bytes) => {
  const { queue, told, pass } = stageOf(500, 1e6);
  for (let passed = 0; passed < 25; passed += seconds) {
    pass(seconds);
    for (const client of [...queue.permitted.keys()]) {
      if (bytes > 0) queue.onExecuted(client, bytes);
      else queue.ask(client, 0);
      queue.ask(client, BYTES);
    }
  }
  queue.ask("new", BYTES);
  expect(told.get("new")).toBe(0);
});

test("a key passes the 500 waiting sessions of another key", () => {
  const { queue, told } = stageOf(0);
  for (let i = 0; i < 500; i += 1) queue.ask("k".repeat(32) + i, BYTES);
  queue.ask("other", BYTES);
  expect([told.get("other"), queue.permitted.size]).toEqual([0, 3]);
});
