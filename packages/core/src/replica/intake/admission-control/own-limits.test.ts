import { expect, test } from "vitest";
import { QUEUE_MICROS, REPORT_MICROS, WINDOW_BYTES_MIN } from "../../../kernel/flow.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { userIdOf } from "../../../wire/clients/user-id.ts";
import { AdmissionControl } from "./admission-control.ts";
import { CREDITS_MIN } from "./credit-pool.ts";

const LONG = 1_000_000;
const hash = (bytes: Uint8Array): string =>
  String(bytes.reduce((sum, byte) => (31 * sum + byte) % 99_999_989, 0)).padEnd(32, ".");
/** A key's name is "organisation/user/number", or has no slash if the key has no user. */
const keys = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const sessions = (count: number, name: string): string[] => keys(count, name.padEnd(32, "."));

class Stage {
  now = 0;
  isThrottled = false;
  holdsRequest = false;
  readonly granted: string[] = [];
  readonly released: string[] = [];
  readonly told: string[] = [];
  readonly admissionControl: AdmissionControl = new AdmissionControl({
    now: () => this.now,
    callerOf: (key) => {
      const [organisation = "", user] = key.split("/");
      return user === undefined ? key : userIdOf(organisation, user, hash);
    },
    release: ({ client }) => this.released.push(client) > 0,
    isPending: () => true,
    isThrottled: ({ client }) => this.isThrottled && client.startsWith("acme"),
    coordinates: () => true,
    awaitsAssignmentOf: () => this.holdsRequest,
    tell: (client, wait) => {
      this.admissionControl.onNotice(client);
      (wait === 0 ? this.granted : this.told).push(client);
    },
  });

  get places(): number {
    return this.admissionControl.report().places;
  }

  ask(clients: readonly string[], bytes = LONG): this {
    for (const client of clients) this.admissionControl.ask(client, bytes);
    return this;
  }

  /** Returns whether the request has a credit. It is then ordered at once. */
  send(client: string, length = 100): boolean {
    const request = { client, timestamp: 1, bytes: { length } } as Request;
    const hasCredit = this.admissionControl.enter(request);
    if (hasCredit) this.admissionControl.onDelivered([request]);
    return hasCredit;
  }

  execute(...clients: string[]): void {
    this.admissionControl.onExecuted(clients.map((client) => ({ client, timestamp: 1 })));
  }

  pass(micros: number): void {
    this.now += micros;
    this.admissionControl.renew();
  }
}

const CREDITS = new Stage().places;
const STAFF = Array.from({ length: 200 }, (_, user) => `acme/${user}/0`);

test.each([
  ["one key's sessions", sessions(200, "eve"), "ann"],
  ["one user's keys", keys(200, "acme/eve/"), "acme/ann/0"],
  ["one organisation's users", STAFF, "birch/ann/0"],
])("the unused credits of %s leave room, and are no queue", (_, late, other) => {
  for (const bytes of [1, 10_000, 4e9]) {
    const stage = new Stage();
    for (let round = 0; round < 3; round += 1) stage.ask(late, bytes).pass(REPORT_MICROS);
    expect(stage.ask([other]).granted).toContain(other);
    expect([stage.admissionControl.isContended, stage.admissionControl.hasQueue, stage.places]).toEqual([
      false,
      false,
      CREDITS,
    ]);
  }
});

test("the time before a request arrives changes no limit", () => {
  const stage = new Stage().ask(["late"]);
  stage.pass(REPORT_MICROS - 1);
  stage.send("late", LONG);
  stage.pass(1);
  stage.execute("late");
  expect(stage.places).toBe(CREDITS);
});

test("a size that is only stated adds no room for bytes, and no load for the balancer", () => {
  const stage = new Stage().ask(sessions(50, "eve"), 4e9);
  stage.send("ann");
  stage.execute("ann");
  const sent = keys(20, "key").filter((key) => stage.send(key, WINDOW_BYTES_MIN / 2));
  expect(sent).toHaveLength(1);
  expect([...stage.ask(["liar"], 4e9).admissionControl.asks()]).toEqual([
    { client: "liar", bytes: { length: WINDOW_BYTES_MIN } },
  ]);
});

test("a late credit adds room only for the bytes that were sent", () => {
  const stage = new Stage().ask(sessions(50, "eve"));
  stage.now += REPORT_MICROS - 1;
  stage.send(stage.granted[0] ?? "", 1);
  expect(keys(20, "key").filter((key) => stage.send(key, WINDOW_BYTES_MIN))).toHaveLength(1);
});

test("sessions that wait for their own credits get them in turn, and more while they use them", () => {
  const own = sessions(100, "distant");
  const stage = new Stage().ask(own, 100);
  const atFirst = stage.granted.length;
  for (let round = 0; round < 3; round += 1) {
    stage.now += 1e6;
    for (const client of stage.granted.slice(round === 0 ? 0 : -stage.admissionControl.report().taken)) {
      stage.send(client);
      stage.execute(client);
    }
  }
  expect(stage.granted).toEqual(own.slice(0, stage.granted.length));
  expect(stage.admissionControl.report().taken).toBeGreaterThan(1.5 * atFirst);
});

test("signed requests do not wait for their organisation's credits", () => {
  expect(new Stage().ask(STAFF, 1).send("acme/ann/0")).toBe(true);
});

test("an assignment is late only from its arrival, however old its credit is", () => {
  const stage = new Stage().ask(["late"]);
  stage.pass(REPORT_MICROS / 2);
  stage.holdsRequest = true;
  stage.admissionControl.setMoving("late", true);
  stage.pass(QUEUE_MICROS.admission);
  expect(stage.places).toBe(CREDITS);
  stage.pass(REPORT_MICROS);
  expect(stage.places).toBeLessThan(CREDITS);
});

test("the request of a client that has moved away is not measured", () => {
  const stage = new Stage();
  stage.send("restless");
  stage.admissionControl.onMovedAway("restless");
  stage.now += REPORT_MICROS;
  stage.execute("restless");
  expect(stage.places).toBe(CREDITS);
});

function throttled(): Stage {
  const stage = new Stage();
  stage.isThrottled = true;
  for (const client of ["ann", "acme/idle/0"]) stage.admissionControl.onNotice(client);
  expect(STAFF.filter((client) => stage.send(client))).toHaveLength(CREDITS_MIN);
  return stage;
}

test("throttled requests take no credit, are not measured, and limit that account", () => {
  const stage = throttled();
  stage.pass(2 * REPORT_MICROS);
  stage.execute(...STAFF.slice(0, 1));
  expect(stage.released).toEqual(STAFF.slice(CREDITS_MIN, CREDITS_MIN + 1));
  expect(stage.admissionControl.report()).toMatchObject({ places: CREDITS, taken: 1 });
  expect(stage.ask(["acme/late/0", "ann"]).granted).toEqual(["ann"]);
});

test("only the throttled account loses its standing credits", () => {
  const { admissionControl, told } = throttled();
  expect([
    admissionControl.isContendedFor("acme/idle/0"),
    admissionControl.isContendedFor("ann"),
    admissionControl.hasQueue,
  ]).toEqual([true, false, false]);
  expect(told).toEqual(["acme/idle/0"]);
});

test("a throttled account may have as many requests waiting as it executes in a status period", () => {
  const stage = throttled();
  const waiting = STAFF.slice(0, CREDITS_MIN);
  for (let executed = 0; executed < 50; executed += 1) {
    stage.execute(...waiting.splice(0, 1));
    const next = stage.released.splice(0);
    stage.admissionControl.onDelivered(next.map((client) => ({ client }) as Request));
    waiting.push(...next);
  }
  expect(waiting).toHaveLength(50);
});
