import { expect, test } from "vitest";
import { isBefore, type OrderPosition, START } from "../../base/order-position.ts";
import type { OnOrdered } from "../barriers/barrier-finder.ts";
import type { PollSource } from "../unanimous/polls.ts";
import type { QuerySource, StateQuery } from "./state-queries.ts";
import { LAG_MILLIS_MAX, OUTAGE_MILLIS_MAX, READ_TICK_MILLIS, StateReads } from "./state-reads.ts";

const DEADLINE_MILLIS = 5_000;
const slot = (seq: number): OrderPosition => ({ seq, entry: 0 });

/** A replica that executes when the test says so. */
class Source implements QuerySource {
  readonly waiting = new Set<StateQuery>();
  position = START;
  polls: PollSource | undefined;

  admits(): boolean {
    return true;
  }

  hasReached(position: OrderPosition): boolean {
    return !isBefore(this.position, position);
  }

  open(query: StateQuery): void {
    if (!this.hasReached(query.after)) return void this.waiting.add(query);
    this.waiting.delete(query);
    query.reply({ ...this.position, outcome: { ok: true, result: new Uint8Array(0) } });
  }

  cancel(query: StateQuery): void {
    this.waiting.delete(query);
  }

  execute(seq: number): void {
    this.position = slot(seq);
    for (const query of this.waiting) this.open(query);
  }
}

class Stage {
  readonly replica = new Source();
  source: Source | null = this.replica;
  readonly barriers: OnOrdered[] = [];
  /** For each read: the slot of its answer, or the type of another result; null while the read waits. */
  readonly results: (number | string | null)[] = [];
  #isFlushDue = false;
  readonly reads = new StateReads({
    caller: "gateway",
    waitingMax: 2,
    source: () => this.source,
    submit: (_, done) => void this.barriers.push(done),
    now: () => 0,
    setTimer: () => () => {},
    requestFlush: () => {
      this.#isFlushDue = true;
    },
  });

  read(localAfter: OrderPosition | null = null): void {
    const index = this.results.push(null) - 1;
    this.reads.open({
      operation: new Uint8Array(0),
      localAfter,
      deadlineMillis: DEADLINE_MILLIS,
      settle: (result) => {
        expect(this.results[index]).toBeNull();
        this.results[index] = result.type === "answered" ? result.answer.seq : result.type;
      },
    });
  }

  flush(): void {
    if (!this.#isFlushDue) return;
    this.#isFlushDue = false;
    this.reads.barriers.flush();
  }

  wait(millis: number): void {
    for (let waited = 0; waited < millis; waited += READ_TICK_MILLIS) this.reads.tick();
  }
}

test("waiting reads share a barrier, and a read that arrives during a barrier waits for the next", () => {
  const stage = new Stage();
  stage.read();
  stage.read();
  stage.flush();
  stage.read();
  stage.flush();
  expect(stage.barriers).toHaveLength(1);
  stage.replica.execute(1);
  stage.barriers[0]?.(slot(1));
  expect(stage.results).toEqual([1, 1, null]);
  stage.flush();
  stage.barriers[1]?.(slot(2));
  expect(stage.results).toEqual([1, 1, null]);
  stage.replica.execute(2);
  expect([stage.results, stage.reads.isIdle]).toEqual([[1, 1, 2], true]);
});

test("a write is the barrier of the reads before it, and they get another barrier if the write fails", () => {
  const stage = new Stage();
  expect(stage.reads.barriers.onWrite()).toBeNull();
  stage.read();
  const first = stage.reads.barriers.onWrite();
  stage.read();
  const second = stage.reads.barriers.onWrite();
  stage.flush();
  stage.replica.execute(1);
  first?.(slot(1));
  second?.(new Error("too large"));
  expect([stage.results, stage.barriers]).toEqual([[1, null], []]);
  stage.flush();
  stage.barriers[0]?.(new Error("closed"));
  expect(stage.results).toEqual([1, "failed"]);
});

test("a linearizable read is left to the order if the replica lags or does not serve, and fails without a quorum", () => {
  const stage = new Stage();
  stage.read();
  stage.flush();
  stage.barriers[0]?.(slot(9));
  stage.read();
  stage.flush();
  stage.wait(LAG_MILLIS_MAX + READ_TICK_MILLIS);
  expect([stage.results, stage.replica.waiting.size]).toEqual([["needs order", null], 0]);
  stage.wait(DEADLINE_MILLIS);
  stage.barriers[1]?.(START);
  stage.source = null;
  stage.read();
  expect(stage.results).toEqual(["needs order", "late", "needs order"]);
});

test("local reads submit nothing, and wait for their tokens up to a limit and a deadline", () => {
  const stage = new Stage();
  for (const after of [slot(1), slot(2), slot(1), START]) stage.read(after);
  stage.flush();
  stage.replica.execute(1);
  stage.read(slot(2));
  expect(stage.results).toEqual([1, null, "busy", 0, null]);
  stage.wait(DEADLINE_MILLIS);
  expect(stage.results).toEqual([1, "late", "busy", 0, "late"]);
  expect([stage.barriers, stage.replica.waiting.size, stage.reads.isIdle]).toEqual([[], 0, true]);
});

test("a local read passes to the next epoch's replica, and without a token waits only briefly for one", () => {
  const stage = new Stage();
  stage.read(slot(3));
  stage.source = null;
  stage.read(START);
  stage.wait(OUTAGE_MILLIS_MAX + READ_TICK_MILLIS);
  stage.read(START);
  expect(stage.results).toEqual([null, "unavailable", null]);
  stage.source = new Source();
  stage.source.execute(3);
  stage.wait(READ_TICK_MILLIS);
  expect(stage.results).toEqual([3, "unavailable", 3]);
});

test("while polls are faster, a read waits for neither a write nor an operation", () => {
  const stage = new Stage();
  stage.replica.polls = { start: (done) => done(START), awaitedRuns: () => [] };
  stage.read();
  stage.flush();
  stage.barriers[0]?.(START);
  stage.read();
  expect(stage.reads.barriers.onWrite()).toBeNull();
  stage.flush();
  expect([stage.results, stage.barriers.length]).toEqual([[0, 0], 1]);
});
