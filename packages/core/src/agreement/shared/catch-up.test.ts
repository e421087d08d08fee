import { expect, test } from "vitest";
import type { Effect } from "../../effects/effects.ts";
import { Port } from "../../effects/port.ts";
import { SlotRing } from "../../kernel/containers/slot-ring.ts";
import { FaultModel } from "../../kernel/fault-model.ts";
import { UNMEASURED_LINKS } from "../../kernel/peer-links.ts";
import { Transit } from "../../kernel/transit.ts";
import { Pull } from "../../wire/peers/messages.ts";
import type { AgreementContext } from "../agreement.ts";
import { CatchUp, type InstanceRules } from "./catch-up.ts";
import { PULL_TIMER } from "./timers.ts";

const PULL_DELAY = 10;
const N = 7;

interface TestSlot {
  readonly seq: number;
  delivered: boolean;
  lacksValue: boolean;
  age: number;
}

/** Replica 2 of seven, of which three may fail, and what it asks and is asked for. */
class Stage implements InstanceRules<TestSlot> {
  readonly slots: SlotRing<TestSlot> = new SlotRing(256, (seq) => ({
    seq,
    delivered: false,
    lacksValue: false,
    age: 0,
  }));
  readonly catchUp: CatchUp<TestSlot>;
  decided = 0;
  known = 0;
  waiting = false;
  readonly helped: string[] = [];
  readonly answered: number[] = [];
  readonly #effects: Effect[] = [];

  constructor(witnesses: number, transit?: Transit) {
    const port = new Port({ push: (effect) => void this.#effects.push(effect) }, 0);
    const parameters = { window: 256, pullDelay: PULL_DELAY, viewChangeDelay: 100 };
    const context: unknown = {
      self: 2,
      instance: 0,
      faults: FaultModel.hybrid(N),
      port,
      parameters,
      transit,
    };
    this.catchUp = new CatchUp(context as AgreementContext, this, witnesses, this);
  }

  answer(_to: number, { seq }: TestSlot, values: boolean): number {
    this.answered.push(seq);
    return values ? 300_000 : 0;
  }

  help({ seq }: TestSlot, age: number): void {
    this.helped.push(`${seq} at ${age}`);
  }

  decide(upTo: number): void {
    this.decided = upTo;
    for (let seq = 1; seq <= upTo; seq += 1) this.slots.obtain(seq).delivered = true;
    this.catchUp.progress();
  }

  tick(): void {}

  leaderOf(): number {
    return 0;
  }

  /** Lets the timer expire, and says what is asked for then. */
  expire(): string[] {
    this.said();
    expect(this.catchUp.onTimer(PULL_TIMER)).toBe(true);
    return this.said();
  }

  /** What was asked for since, and whether the timer was set. */
  said(): string[] {
    return this.#effects.splice(0).flatMap((effect) => {
      if (effect.type === "set-timer") return `timer ${effect.delay / PULL_DELAY}`;
      if (effect.type === "cancel-timer") return "no timer";
      if (effect.type === "serve-log") return `log ${effect.request.first}-${effect.request.last}`;
      if (effect.type !== "send" && effect.type !== "broadcast") return [];
      const to = effect.type === "send" ? effect.to : "all";
      const { message } = effect;
      return message instanceof Pull
        ? `${to}: ${message.first}-${message.last}${message.values ? " values" : ""}`
        : [];
    });
  }
}

test("on connections, no vote is repeated while earlier slots are being decided", () => {
  const stage = new Stage(1, new Transit(2, FaultModel.hybrid(N), UNMEASURED_LINKS, 1_000));
  stage.known = 4;
  stage.catchUp.arm();
  for (const decided of [1, 2, 3, 3]) {
    stage.decide(decided);
    stage.expire();
  }
  expect(stage.helped).toEqual([]);
  stage.expire();
  expect(stage.helped).toEqual(["4 at 1"]);
});

test("a slot is helped from the second tick on, until it is delivered, and then the timer rests", () => {
  const stage = new Stage(1);
  stage.known = 2;
  stage.catchUp.arm();
  stage.catchUp.arm();
  expect(stage.said()).toEqual(["timer 1"]);
  for (let tick = 0; tick < 3; tick += 1) stage.expire();
  expect(stage.helped).toEqual(["1 at 1", "2 at 1", "1 at 2", "2 at 2"]);
  stage.slots.obtain(1).age = 0;
  stage.slots.obtain(2).delivered = true;
  stage.expire();
  stage.expire();
  expect(stage.helped.slice(4)).toEqual(["1 at 1"]);
  stage.said();
  stage.decide(2);
  expect(stage.said()).toEqual(["no timer"]);
});

test("catch-up ignores other timers", () => {
  expect(new Stage(1).catchUp.onTimer(PULL_TIMER + 1)).toBe(false);
});

test("a range is requested from each peer in turn, then a part of it from all, and is then abandoned", () => {
  const stage = new Stage(1);
  stage.catchUp.pursue(100);
  const asked = Array.from({ length: 2 * N + 1 }, () => stage.expire());
  expect(asked.slice(0, 4)).toEqual([
    ["3: 1-64 values", "timer 2"],
    ["4: 1-64 values", "timer 4"],
    ["5: 1-64 values", "timer 8"],
    ["all: 1-16 values", "timer 16"],
  ]);
  expect(asked.at(-1)).toEqual([]);
});

test("slots that are spoken of while the timer runs are under way, and asked for only a tick later", () => {
  const stage = new Stage(1);
  stage.known = 1;
  stage.catchUp.arm();
  stage.catchUp.pursue(10);
  stage.decide(1);
  expect(stage.expire()).toEqual(["timer 1"]);
  stage.catchUp.pursue(20);
  stage.decide(10);
  expect(stage.expire()).toEqual(["timer 1"]);
  expect(stage.expire()).toEqual(["3: 11-20 values", "timer 2"]);
});

test("where one peer is not enough, the first is asked for values and others bear witness", () => {
  const stage = new Stage(4);
  stage.catchUp.pursue(3);
  expect(stage.expire().slice(0, -1)).toEqual(["3: 1-3 values", "4: 1-3", "5: 1-3", "6: 1-3"]);
  expect(stage.expire().slice(0, -1)).toEqual(["4: 1-3 values", "5: 1-3", "6: 1-3", "0: 1-3"]);
  expect(stage.expire().slice(0, -1)).toEqual(["5: 1-3 values", "6: 1-3", "0: 1-3", "1: 1-3"]);
});

test("the next range is asked for when the last one is here, without waiting for the timer", () => {
  const stage = new Stage(1);
  stage.catchUp.pursue(100);
  stage.expire();
  stage.decide(63);
  expect(stage.said()).toEqual([]);
  stage.decide(64);
  expect(stage.said()).toEqual(["3: 65-100 values"]);
});

test("the timer runs for what else is waiting", () => {
  const stage = new Stage(1);
  stage.waiting = true;
  stage.catchUp.start();
  stage.catchUp.progress();
  expect(stage.said()).toEqual(["timer 1"]);
  expect(stage.expire()).toEqual(["timer 1"]);
  stage.waiting = false;
  expect(stage.expire()).toEqual([]);
});

test("an answer to a Pull is bounded in slots and in bytes; below the watermark the log answers", () => {
  const stage = new Stage(1);
  for (let seq = 1; seq <= 200; seq += 1) stage.slots.obtain(seq);
  stage.slots.advance(10);
  stage.catchUp.onPull(1, new Pull(0, 500, false));
  expect(stage.said()).toEqual(["log 1-10"]);
  expect(stage.answered).toEqual(Array.from({ length: 53 }, (_, i) => 11 + i));
  stage.answered.length = 0;
  stage.catchUp.onPull(1, new Pull(20, 40, true));
  expect(stage.answered).toEqual([20, 21, 22, 23]);
});

/**
 * A stage that knows of 20 slots and has none of their values. `senders` have bytes waiting for it, at first
 * the leader.
 */
function lackingStage() {
  const senders = new Set([0]);
  const of = (peer: number) => ({
    ...UNMEASURED_LINKS.of(peer),
    receivedBytes: 1e5,
    incomingBytes: senders.has(peer) ? 1e5 : 0,
  });
  const transit = new Transit(2, FaultModel.hybrid(N), { now: () => 0, of, areSaturated: false }, 2_000_000);
  const stage = new Stage(1, transit);
  stage.known = 20;
  for (let seq = 1; seq <= 20; seq += 1) stage.slots.obtain(seq).lacksValue = true;
  stage.catchUp.arm();
  const pulls = (ticks: number): string[] =>
    Array.from({ length: ticks }, () => stage.expire())
      .flat()
      .filter((said) => !said.startsWith("timer"));
  return { stage, senders, transit, pulls };
}

test("a value is pulled only when its leader has stopped sending, from one peer, and not again while that peer sends", () => {
  const { stage, senders, transit, pulls } = lackingStage();
  expect(pulls(10)).toEqual([]);
  senders.clear();
  senders.add(3);
  expect(pulls(10)).toEqual(["3: 1-2 values"]);
  expect(transit.slowAnswers).toBeGreaterThan(0);
  senders.clear();
  expect(pulls(2)).toEqual(["4: 1-2 values"]);
  expect(stage.helped).toEqual([]);
});

test("after a slow answer, the next range is pulled from another peer", () => {
  const { stage, senders, pulls } = lackingStage();
  senders.clear();
  senders.add(3);
  expect(pulls(10)).toEqual(["3: 1-2 values"]);
  stage.decide(2);
  expect(stage.said()).toEqual(["4: 3-6 values"]);
});

test("a gap before a value of a sending leader is pulled at once, in growing ranges, without the slots after it", () => {
  const { stage, pulls } = lackingStage();
  stage.slots.obtain(6).lacksValue = false;
  expect(pulls(1)).toEqual(["3: 1-2 values"]);
  stage.decide(2);
  expect(stage.said()).toEqual(["3: 3-5 values"]);
  stage.decide(6);
  expect(stage.said()).toEqual([]);
});

test("missing values are not pulled while a state is being fetched", () => {
  const { stage, senders, transit, pulls } = lackingStage();
  senders.clear();
  transit.isFetchingState = true;
  expect([...pulls(10), ...stage.helped]).toEqual([]);
});

test("when a Pull has brought no value, the same peer is asked by digest before the next peer is pulled", () => {
  const { stage, senders, pulls } = lackingStage();
  const fetchedFrom: number[] = [];
  Object.assign(stage, { fetchValues: (peer: number) => fetchedFrom.push(peer) > 0 });
  senders.clear();
  expect(pulls(3)).toEqual(["3: 1-2 values", "4: 1-2 values"]);
  expect(fetchedFrom).toEqual([3]);
});

test("a gap is reported with the size of the value after it, and its next range is not pulled once a state is awaited", () => {
  const { stage, transit, pulls } = lackingStage();
  Object.assign(stage.slots.obtain(11), {
    lacksValue: false,
    proposal: { value: { bytes: new Uint8Array(500) } },
  });
  pulls(1);
  expect(transit.missedBytes.get(0)).toBe(5_000);
  transit.isFetchingState = true;
  stage.decide(2);
  expect(stage.said()).toEqual([]);
});

test("votes are repeated four ticks later while the leader is sending", () => {
  const { stage, pulls } = lackingStage();
  stage.slots.obtain(1).lacksValue = false;
  pulls(5);
  expect(stage.helped).toEqual([]);
  pulls(1);
  expect(stage.helped).toEqual(["1 at 1"]);
});

test("a tick lasts at least the links' retry delay", () => {
  const { stage, transit } = lackingStage();
  transit.survey();
  transit.retryDelay = 7 * PULL_DELAY;
  expect(stage.expire()).toEqual(["timer 7"]);
});
