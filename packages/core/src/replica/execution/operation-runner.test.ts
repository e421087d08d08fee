import { hash } from "node:crypto";
import { expect, test } from "vitest";
import type { Invocation } from "../../service/interface/invocation.ts";
import { OperationKind } from "../../service/interface/operation.ts";
import type { Outcome } from "../../wire/clients/reply.ts";
import { INVOCATION_LIMITS } from "./invocation/limits.ts";
import type { Occasion } from "./invocation/occasion.ts";
import { OperationRunner } from "./operation-runner.ts";

const EMPTY = new Uint8Array(0);
const EVENT = { type: "a", key: EMPTY, data: EMPTY };
const OCCASION: Occasion = {
  caller: "c".repeat(32),
  origin: "o".repeat(32),
  isScheduled: false,
  seq: 1,
  entry: 0,
  time: null,
};

/** A runner whose service calls the function that a test passes. */
class Stage {
  /** The types of the events and the times of the scheduled commands that have taken effect. */
  readonly effects: (string | number)[] = [];
  #act: (invocation: Invocation) => void = () => {};
  readonly #runner: OperationRunner;

  constructor() {
    const call = (_: Uint8Array, invocation?: Invocation): Uint8Array => {
      this.#act(invocation as Invocation);
      return EMPTY;
    };
    this.#runner = new OperationRunner({
      service: {
        apply: call,
        query: call,
        state: { pageCount: 0, takeDirty: () => [], page: () => EMPTY, load: () => {} },
      },
      hash: (bytes) => hash("sha256", bytes, "binary"),
      explainsFailures: true,
      events: { append: ({ type }) => void this.effects.push(type) },
      schedule: {
        lastNumber: 0,
        refusal: () => null,
        find: () => undefined,
        remove: () => undefined,
        add: ({ at }) => void this.effects.push(at),
      },
    });
  }

  run(
    act: (invocation: Invocation) => void,
    how: Partial<Occasion> & { kind?: number; index?: number } = {},
  ): Outcome | null {
    this.#act = act;
    return this.#runner.runOne(
      Uint8Array.of(how.kind ?? OperationKind.Command),
      { ...OCCASION, ...how },
      how.index ?? 0,
    );
  }
}

function emitAndSchedule(invocation: Invocation): void {
  invocation.emit(EVENT);
  invocation.schedule(4.5, EMPTY);
}

test("events and scheduled commands take effect only if their command returns", () => {
  const stage = new Stage();
  stage.run((invocation) => {
    emitAndSchedule(invocation);
    throw new Error("no");
  });
  const waiting = stage.run((invocation) => {
    emitAndSchedule(invocation);
    invocation.now();
  });
  expect([waiting, stage.effects]).toEqual([null, []]);
  stage.run(emitAndSchedule);
  expect(stage.effects).toEqual(["a", 5]);
});

test("a command that turns the need for the time into another error still waits", () => {
  const outcome = new Stage().run((invocation) => {
    expect(() => invocation.now()).toThrow();
    expect(() => invocation.check()).toThrow("agree on the time");
    throw new Error("wrapped");
  });
  expect(outcome).toBeNull();
});

test("the id depends on the request and the index, and the seed also on the place in the order", () => {
  const stage = new Stage();
  const ids = new Set<string>();
  const seeds = new Set<string>();
  for (const how of [{}, { index: 1 }, { origin: "p".repeat(32) }, { seq: 2 }, { entry: 1 }]) {
    stage.run((invocation) => {
      ids.add(invocation.id());
      seeds.add(invocation.seed());
    }, how);
  }
  expect([ids.size, seeds.size]).toEqual([3, 5]);
});

const { eventsMax, eventsBytesMax, schedulesMax, scheduledBytesMax } = INVOCATION_LIMITS;
const repeat = (count: number, act: () => void): void => void Array.from({ length: count }, act);

test.each<[string, (invocation: Invocation) => void, number?]>([
  ["only a command can emit", (each) => each.emit(EVENT), OperationKind.Query],
  ["only a command can schedule", (each) => each.schedule(1, EMPTY), OperationKind.Query],
  [`at most ${eventsMax} events`, (each) => repeat(eventsMax + 1, () => each.emit(EVENT))],
  [
    `at most ${eventsBytesMax} bytes`,
    (each) => each.emit({ ...EVENT, data: new Uint8Array(eventsBytesMax) }),
  ],
  ["the type of an event", (each) => each.emit({ ...EVENT, type: "\ud800" })],
  [`at most ${schedulesMax} commands`, (each) => repeat(schedulesMax + 1, () => each.schedule(1, EMPTY))],
  [`at most ${scheduledBytesMax} bytes`, (each) => each.schedule(1, new Uint8Array(scheduledBytesMax + 1))],
  ["milliseconds since 1970", (each) => each.schedule(Number.NaN, EMPTY)],
])("a command fails with: %s", (text, act, kind = OperationKind.Command) => {
  const stage = new Stage();
  expect(stage.run(act, { kind })).toMatchObject({ ok: false, text: expect.stringContaining(text) });
  expect(stage.effects).toEqual([]);
});
