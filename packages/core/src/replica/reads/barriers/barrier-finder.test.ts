import { expect, test } from "vitest";
import { START } from "../../base/order-position.ts";
import { BarrierFinder, PATIENCE_MILLIS_MAX, POLLING_MILLIS_MAX } from "./barrier-finder.ts";

const NEVER = Number.POSITIVE_INFINITY;

class Stage {
  slots = 0;
  #now = 0;
  #millis = { poll: 0, order: 0 };
  readonly #due = new Map<() => void, number>();
  readonly #finder = new BarrierFinder({
    now: () => this.#now,
    setTimer: (millis, expire) => this.#after(millis, expire),
    submit: (_, done) => {
      this.slots += 1;
      this.#after(this.#millis.order, () => done(START));
    },
    source: () => ({
      polls: {
        start: (done) => void this.#after(this.#millis.poll, () => done(START)),
        awaitedRuns: () => [],
      },
    }),
  });

  /** How long a barrier takes, if a poll and an operation take this long. */
  find(poll: number, order = 10): number {
    this.#millis = { poll, order };
    const started = this.#now;
    const calls: (number | string)[] = [];
    this.#finder.find(
      () => calls.push(this.#now - started),
      () => calls.push("ended"),
    );
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      this.#due.delete(next[0]);
      this.#now = next[1];
      next[0]();
    }
    expect(calls).toEqual([expect.any(Number), "ended"]);
    return calls[0] as number;
  }

  #next(): [() => void, number] | undefined {
    return [...this.#due].sort((a, b) => a[1] - b[1])[0];
  }

  #after(millis: number, action: () => void): () => void {
    if (millis !== NEVER) this.#due.set(action, this.#now + millis);
    return () => void this.#due.delete(action);
  }
}

test("once a poll has overtaken an operation, barriers take no slot", () => {
  const stage = new Stage();
  expect([1, 1, 9, 1].map((poll) => stage.find(poll))).toEqual([1, 1, 9, 1]);
  expect(stage.slots).toBe(1);
});

test.each([
  ["silent", NEVER, [20, 10, 10]],
  ["slow", 15, [15, 10, 10]],
])("a %s member delays one barrier, and polls run alone again when it is back", (_, poll, expected) => {
  const stage = new Stage();
  stage.find(1);
  expect(expected.map(() => stage.find(poll))).toEqual(expected);
  stage.slots = 0;
  expect([stage.find(1), stage.find(1), stage.slots]).toEqual([1, 1, 1]);
});

test("one slow operation gives a slow member neither a long nor a lasting delay", () => {
  const silent = new Stage();
  const slow = new Stage();
  for (const stage of [silent, slow]) stage.find(1, 5_000);
  expect(silent.find(NEVER)).toBe(PATIENCE_MILLIS_MAX + 10);
  for (let waited = 0; waited < POLLING_MILLIS_MAX; waited += 200) slow.find(200);
  expect(slow.find(200)).toBe(10);
});
