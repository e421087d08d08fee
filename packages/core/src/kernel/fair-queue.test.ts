import { expect, test } from "vitest";
import { FairQueue } from "./fair-queue.ts";

/** Each letter of a word is one name of its item's path. */
function queueOf(...words: string[]): FairQueue<{ word: string }> {
  const queue = new FairQueue<{ word: string }>();
  for (const word of words) queue.add([...word], { word });
  return queue;
}

const drain = (queue: ReturnType<typeof queueOf>) =>
  Array.from({ length: queue.size }, () => queue.take()?.[1].word);

test("names take turns at each level, however many items they have", () => {
  const queue = queueOf("ax1", "ax2", "ax3", "ay1", "bz1", "bz2");
  expect(drain(queue)).toEqual(["ax1", "bz1", "ay1", "bz2", "ax2", "ax3"]);
});

test("an item that is added again keeps its turn, and a deleted one leaves no name behind", () => {
  const queue = queueOf("a1", "b1", "c1", "a1");
  queue.delete(["b", "1"]);
  expect([queue.has("b"), ...drain(queue)]).toEqual([false, "a1", "c1"]);
});

test("a name that is passed over keeps its turn", () => {
  const queue = queueOf("a1", "b1", "b2", "c1");
  expect(queue.take("b")?.[1].word).toBe("b1");
  expect(drain(queue)).toEqual(["a1", "c1", "b2"]);
});

test("a loop over the names comes back to those that still have items", () => {
  const queue = queueOf("ax1", "ay1", "bz1", "bz2", "cz1");
  const taken: (string | undefined)[] = [];
  for (const name of queue.names()) if (name !== "a") taken.push(queue.take(name)?.[1].word);
  expect(taken).toEqual(["bz1", "cz1", "bz2"]);
  expect([[...queue.names("a")], [...queue.names("b")]]).toEqual([["x", "y"], []]);
});
