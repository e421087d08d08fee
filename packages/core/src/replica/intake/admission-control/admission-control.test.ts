import { expect, test } from "vitest";
import {
  LOST_MICROS,
  QUEUE_MICROS,
  REPORT_MICROS,
  SESSIONS_MAX,
  STALE_MICROS,
  UNDER_WAY_MIN,
} from "../../../kernel/flow.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { AdmissionControl } from "./admission-control.ts";

/** Only {@link UNDER_WAY_MIN} requests of this size have a credit. */
const LONG = 1_000_000;
const names = (count: number, prefix = ""): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const KEY = "k".repeat(32);

class Stage {
  now = 0;
  isPending = true;
  holdsRequest = false;
  readonly told = new Map<string, number | undefined>();
  /** The clients whose question or waiting request has got a credit, in that order. */
  readonly served: string[] = [];
  readonly released: number[] = [];
  readonly admissionControl: AdmissionControl = new AdmissionControl({
    now: () => this.now,
    release: ({ client, timestamp }) => {
      this.served.push(client);
      this.released.push(timestamp);
      return this.isPending;
    },
    isPending: () => this.isPending,
    isThrottled: () => false,
    coordinates: (client) => !client.startsWith("moving"),
    awaitsAssignmentOf: () => this.holdsRequest,
    tell: (client, wait) => {
      this.admissionControl.onNotice(client);
      this.told.set(client, wait);
      if (wait === 0) this.served.push(client);
    },
  });

  ask(clients: readonly string[], bytes = LONG): this {
    for (const client of clients) this.admissionControl.ask(client, bytes);
    return this;
  }

  enter(client: string, timestamp = 1, length = LONG): boolean {
    return this.admissionControl.enter({ client, timestamp, bytes: { length } } as Request);
  }

  /** Ends a client's credit and requests, without a latency from which admission control could learn. */
  free(client: string): void {
    this.admissionControl.withdraw(client);
    this.admissionControl.onExecuted([{ client, timestamp: 1_000 }]);
  }

  /** Frees one credit after the other, and returns who has got them. */
  drain(): string[] {
    this.free("first0");
    for (const client of this.served) this.free(client);
    return this.served;
  }

  pass(micros: number): void {
    this.now += micros;
    this.admissionControl.renew();
  }

  /** Spends all credits on requests that execute after `latencyOf` their number. Returns the last number. */
  load(rounds: number, bytes: number, latencyOf: (count: number) => number): number {
    let clients: string[] = [];
    for (let round = 0; round < rounds; round += 1) {
      this.served.length = 0;
      let count = 0;
      for (; this.served.length === count; count += 1) this.admissionControl.ask(`${count}`, bytes);
      this.admissionControl.withdraw(`${count - 1}`);
      clients = [...this.served];
      for (const client of clients) this.enter(client, 1, bytes);
      this.now += latencyOf(clients.length);
      this.admissionControl.onExecuted(clients.map((client) => ({ client, timestamp: 1 })));
    }
    return clients.length;
  }
}

/** Admission control whose credits the requests of "first0" and so on have taken. */
function full(): Stage {
  const stage = new Stage();
  for (const client of names(UNDER_WAY_MIN, "first")) expect(stage.enter(client)).toBe(true);
  return stage;
}

const CREDITS = new Stage().admissionControl.report().places;

test("the credits limit the number of short requests, and the bytes of long ones", () => {
  const counts = [1, LONG].map((bytes) => new Stage().ask(names(2 * CREDITS), bytes).served.length);
  expect(counts).toEqual([CREDITS, UNDER_WAY_MIN]);
});

test.each([1, 50_000])(
  "the credits for requests of %i bytes follow the cluster's rate up and down",
  (bytes) => {
    const stage = new Stage();
    for (const perTarget of [400, 40]) {
      const places = stage.load(12, bytes, (count) => (count * QUEUE_MICROS.admission) / perTarget);
      expect(places).toBeGreaterThan(perTarget / 2);
      expect(places).toBeLessThan(4 * perTarget);
    }
  },
);

test("a free credit goes to the client that has waited longest, and a repeated question keeps its turn", () => {
  expect(full().ask(["a", "b", "c", "b", "a"]).drain()).toEqual(["a", "b", "c"]);
});

test("a credit lets one request pass the queue, however often the client has asked", () => {
  const stage = new Stage().ask([...names(10), "0", "0"]);
  expect([stage.enter("0", 1), stage.enter("0", 2), stage.enter("other")]).toEqual([true, false, false]);
  expect(stage.admissionControl.report().taken).toBe(UNDER_WAY_MIN);
});

test("a session's requests leave in the order of their timestamps, also a short one behind long ones", () => {
  const stage = full();
  expect([stage.enter("a", 2), stage.enter("a", 1), stage.enter("a", 3, 1)]).toEqual([false, false, false]);
  expect(stage.admissionControl.isWaiting("a")).toBe(true);
  stage.drain();
  expect([stage.released, stage.admissionControl.isWaiting("a")]).toEqual([[1, 2, 3], false]);
});

test("neither signed requests nor questions keep out the others, or an urgent question", () => {
  const stage = full();
  for (const client of names(20, "signed")) stage.enter(client);
  stage.ask(names(20, "asked")).admissionControl.ask("asked19", LONG, true);
  expect(stage.drain().slice(0, 8)).toEqual(expect.arrayContaining(["signed0", "asked0", "asked19"]));
  expect(stage.served).toHaveLength(40);
});

test("behind 500 sessions of one key, another key's short request passes, and a long one has the second turn", () => {
  const sessions = names(500, KEY);
  expect(new Stage().ask(sessions).enter("other", 1, 100)).toBe(true);
  expect(
    full()
      .ask([...sessions, "other"])
      .drain()[1],
  ).toBe("other");
});

test("the stated wait grows with the queue", () => {
  const stage = new Stage();
  stage.load(30, LONG, () => 5e6);
  const { told } = stage.ask(names(UNDER_WAY_MIN + 20));
  expect((told.get(`${UNDER_WAY_MIN + 19}`) ?? 0) / ((20 * 5e6) / UNDER_WAY_MIN)).toBeCloseTo(1, 0);
});

test("a long queue withdraws the standing credits a few at a time, and they return when it has stayed empty", () => {
  const stage = full();
  const idle = names(1_000, "idle");
  const withdrawn = (): number => idle.filter((client) => stage.told.has(client)).length;
  for (const client of ["gone", ...idle, "sender"]) stage.admissionControl.onNotice(client);
  stage.admissionControl.forget("gone");
  stage.enter("early");
  expect([stage.admissionControl.isContended, withdrawn()]).toEqual([false, 0]);
  stage.ask(names(4 * CREDITS)).enter("sender");
  expect([stage.admissionControl.isContended, stage.told.has("sender"), stage.told.has("gone")]).toEqual([
    true,
    true,
    false,
  ]);
  expect(withdrawn()).toBeGreaterThan(0);
  expect(withdrawn()).toBeLessThan(idle.length);
  stage.drain();
  stage.pass(1);
  expect(stage.admissionControl.isContended).toBe(true);
  for (let i = 0; i < 10; i += 1) stage.pass(REPORT_MICROS);
  expect(stage.admissionControl.isContended).toBe(false);
});

test("a short queue that does not move is contended too", () => {
  const stage = full().ask(["a"]);
  stage.pass(REPORT_MICROS);
  expect(stage.admissionControl.isContended).toBe(true);
});

test("silent clients lose their credits and turns, and a closed connection loses its turn at once", () => {
  const stage = new Stage().ask(names(10));
  stage.pass(STALE_MICROS);
  expect(stage.admissionControl.report()).toMatchObject({ taken: 0, waiting: 0 });
  const closed = full().ask(["a", "b"]);
  closed.admissionControl.forget("a");
  expect(closed.drain()).toEqual(["b"]);
});

test("a client that moves here keeps its credit while its request waits for the assignment, but not for ever", () => {
  const stage = new Stage().ask(["a", "without an assignment"]);
  stage.admissionControl.setMoving("a", true);
  stage.holdsRequest = true;
  stage.pass(REPORT_MICROS);
  expect(stage.admissionControl.report().taken).toBe(1);
  stage.pass(LOST_MICROS);
  expect(stage.admissionControl.report().taken).toBe(0);
});

test("requests that have gone elsewhere or never execute lose their credits", () => {
  const moved = full();
  const lost = full();
  for (const stage of [moved, lost]) stage.enter("a");
  moved.isPending = false;
  moved.pass(1);
  lost.pass(LOST_MICROS);
  expect(moved.admissionControl.report()).toMatchObject({ taken: 0, waiting: 0 });
  expect([moved.served, lost.served]).toEqual([[], ["a"]]);
});

test("a full queue of names that never send gives no further name a turn, until they have left", () => {
  const stage = full().ask(names(SESSIONS_MAX + 100));
  expect(stage.admissionControl.report().waiting).toBe(SESSIONS_MAX);
  stage.pass(STALE_MICROS);
  expect(stage.ask(["new"]).drain()).toEqual(["new"]);
});

test.each([
  [4, 0],
  [0.5, 0],
  [4, 3_000],
])(
  "500 keys that hold each credit for %d s and send %i bytes leave no queue after 30 s",
  (seconds, bytes) => {
    const stage = new Stage().ask(names(500), 100_000);
    for (let passed = 0; passed < 30; passed += seconds) {
      stage.now += seconds * 1e6;
      for (const client of new Set(stage.served.splice(0))) {
        if (bytes > 0) stage.enter(client, 1, bytes);
        stage.free(client);
        stage.admissionControl.ask(client, 100_000);
      }
      stage.ask(names(500), 100_000).pass(0);
    }
    expect(stage.admissionControl.report().waiting).toBe(0);
  },
);

test("the report counts the refusals of clients that have waited, and lists the recent ones by account", () => {
  const stage = full().ask(["a", ...names(3, KEY)]);
  for (const client of [`${KEY}0`, `${KEY}0`, "first0", "unknown"])
    stage.admissionControl.withdraw(client, true);
  stage.admissionControl.withdraw("a");
  expect(stage.admissionControl.report()).toMatchObject({
    refused: 1,
    accounts: [{ account: KEY, waiting: 2, refused: 1 }],
  });
  for (let i = 0; i < 2; i += 1) stage.pass(3_600e6);
  expect(stage.admissionControl.report()).toMatchObject({ refused: 1, accounts: [] });
});

test("while nothing executes, fewer credits are given", () => {
  const stage = new Stage();
  for (const client of names(CREDITS - 1)) stage.enter(client, 1, 1);
  stage.pass(1);
  expect(stage.admissionControl.report().places).toBe(CREDITS);
  stage.pass(STALE_MICROS);
  expect(stage.enter("new", 1, 1)).toBe(false);
});

test("under contention, signed requests get most turns, and clients that ask get some", () => {
  const stage = full().ask(names(100, "asked"));
  for (const name of names(100, "signed")) stage.enter(name);
  const asked = stage
    .drain()
    .slice(0, 64)
    .filter((name) => name.startsWith("asked"));
  expect(asked).toHaveLength(4);
});

test("a quick request that has overtaken the others adds no credits", () => {
  const stage = new Stage();
  const { places } = stage.admissionControl.report();
  for (const name of names(places)) stage.enter(name, 1, 100);
  stage.admissionControl.onExecuted([{ client: `${places - 1}`, timestamp: 1 }]);
  expect(stage.admissionControl.report().places).toBe(places);
});

test("while nothing executes, only one client at a time may move here, and its reply lets the others in", () => {
  const stage = new Stage();
  stage.enter("late", 1, 10);
  stage.pass(REPORT_MICROS);
  expect(stage.ask([...names(3, "moving"), "own"], 10).served).toEqual(["moving0", "own"]);
  stage.enter("moving0", 1, 10);
  stage.admissionControl.onExecuted([{ client: "moving0", timestamp: 1 }]);
  expect(stage.served.slice(2)).toEqual(["moving1", "moving2"]);
});

test("clients that give up together do not all get a credit", () => {
  const stage = new Stage().ask(names(50));
  for (const client of names(49)) stage.admissionControl.withdraw(client, true);
  stage.pass(1);
  expect(stage.served).toEqual(["0", "1", "49"]);
});

test("credits for short requests admit no long ones", () => {
  const stage = new Stage().ask(names(30), 1);
  expect(names(30).filter((client) => stage.enter(client)).length).toBeLessThanOrEqual(UNDER_WAY_MIN);
});

test("questions that were withdrawn are no queue", () => {
  const { admissionControl } = new Stage().ask(names(50));
  expect(admissionControl.hasQueue).toBe(true);
  for (const client of names(50)) admissionControl.withdraw(client);
  expect([admissionControl.isContended, admissionControl.hasQueue]).toEqual([true, false]);
});

test("unused credits cannot block a coordinator whose late request has gone elsewhere", () => {
  const stage = new Stage();
  stage.enter("late", 1, 10);
  stage.pass(REPORT_MICROS);
  stage.isPending = false;
  stage.pass(1);
  for (let round = 0; round < 7; round += 1) stage.ask([...names(500), "honest"], 100).pass(REPORT_MICROS);
  expect(stage.served).toContain("honest");
});

test("a client that moves here keeps its request's credit when it returns its standing credit", () => {
  const stage = new Stage().ask(["moving", ...names(5)]);
  stage.admissionControl.setMoving("moving", true);
  stage.holdsRequest = true;
  stage.admissionControl.withdraw("moving");
  expect(stage.enter("moving")).toBe(true);
});
