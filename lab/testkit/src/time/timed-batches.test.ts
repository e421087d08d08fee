import { ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { ANSWERS_MAX } from "@destiny/core/replica/clock/clock-witness";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { ClockAnswer, ClockAsk } from "@destiny/core/wire/peers/batch-reading";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { Simulation, type SimulationOptions } from "../simulation.ts";
import { Diary, diaryCommands } from "./diary.ts";
import { keyOf } from "./stage.ts";

const SECOND = 1_000_000;
const ROUND_TRIP = 100_000;
const HOUR_MILLIS = 3_600_000;

class CountingDiary extends Diary {
  runs = 0;

  override apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    this.runs += 1;
    return super.apply(operation, invocation);
  }
}

/** Replicas at distant sites, which have seen that `now` reads the time. */
class Sites extends Simulation<CountingDiary> {
  answers = 0;

  constructor(name: string, options: Partial<SimulationOptions<CountingDiary>> = {}) {
    const protocol = present(loadedProtocol(name), "a protocol");
    const n = protocol.faults(4).kind === "hybrid" ? 3 : 4;
    const latency = () => ({ micros: () => ROUND_TRIP / 2 });
    super({
      protocol,
      n,
      seed: 1,
      latency,
      retryMicros: 3 * SECOND,
      service: () => new CountingDiary(),
      ...options,
    });
    this.world.network.watch(({ content }) => {
      if (content instanceof ClockAnswer) this.answers += 1;
    });
    this.addClient(1);
    this.call("now first");
  }

  /** Returns how often the command ran, and its duration in round trips. */
  call(text: string, operations = diaryCommands(text)): { runs: number; trips: number } {
    const { engine } = this.world;
    const began = engine.now;
    const { runs } = this.service(2);
    const submission = present(this.clients.at(-1), "a client").submit(operations);
    engine.run(began + 30 * SECOND, () => submission.results !== null);
    expect(submission.results).not.toBeNull();
    const trips = (engine.now - began) / ROUND_TRIP;
    this.world.run(SECOND);
    return { runs: this.service(2).runs - runs, trips };
  }
}

test.each(ALL_PROTOCOLS.map(({ name }) => name))(
  "%s runs a command once, after an idle period and under load, and keeps a client's order",
  (name) => {
    const sites = new Sites(name);
    sites.world.run(3 * SECOND);
    expect(sites.call("now a").runs).toBe(1);
    const { runs } = sites.service(2);
    const names = Array.from({ length: 8 }, (_, index) => `c${index}`);
    for (const [index, each] of names.entries()) {
      sites.clients[0]?.submit(diaryCommands(index % 2 === 0 ? `now ${each}` : each));
      sites.world.run(20_000);
    }
    sites.world.run(5 * SECOND);
    expect(sites.service(2).names.slice(2)).toEqual(names);
    expect(sites.service(2).runs - runs).toBe(names.length);
    expect(sites.world.reports).toEqual([]);
  },
);

test.each([
  ["destiny", 3, 0],
  ["dqpbft", 4, 0],
  ["dqpbft", 7, 1],
  ["single-pbft", 4, 1],
])(
  "%s with %i replicas takes %i more round trips for the time, and a round for a receipt",
  (name, n, more) => {
    const sites = new Sites(name, { n });
    const { trips } = sites.call("plain");
    expect(sites.answers).toBe(0);
    const receipt = diaryCommands("plain").map((each) => encodeOperation(OperationKind.Receipt, each));
    expect(Math.abs(sites.call("now a").trips - trips - more)).toBeLessThan(0.1);
    expect(sites.call("", [...diaryCommands("now b"), ...receipt]).trips - trips - more).toBeGreaterThan(0.9);
  },
);

test.each([
  ["destiny", 0],
  ["single-pbft", 1],
])("%s takes %i more round trips for every call while a command is scheduled", (name, more) => {
  const sites = new Sites(name);
  const { trips } = sites.call("plain");
  sites.call(`at ${2 ** 47} close`);
  expect(Math.abs(sites.call("plain").trips - trips - more)).toBeLessThan(0.1);
});

test.each([0, 1])(
  "a wrong clock at replica %i costs one round, and does not slow other commands",
  (wrong) => {
    const sites = new Sites("dqpbft");
    const { trips } = sites.call("plain");
    sites.world.setClockOffset(wrong, -HOUR_MILLIS);
    expect([sites.call("now a").runs, sites.call("now b").runs]).toEqual([2, 1]);
    expect(sites.call("plain").trips).toBeLessThanOrEqual(trips);
  },
);

test("without answers one batch waits, the next do not, and later ones ask again", () => {
  const sites = new Sites("single-pbft");
  let isLost = true;
  sites.world.network.drop(({ content }) => isLost && content instanceof ClockAnswer);
  expect(sites.call("now a").trips - sites.call("now b").trips).toBeGreaterThan(4);
  isLost = false;
  sites.world.run(5 * SECOND);
  expect(sites.call("now c").runs).toBe(1);
});

test("a batch that waits for readings at the end of MirBFT's turn goes to its new leader", () => {
  const sites = new Sites("mirbft", { retryMicros: null, parameters: { checkpointPeriod: 8 } });
  const calls = Array.from({ length: 60 }, (_, index) => {
    sites.world.run(40_000);
    return sites.addClient(index % 4).submit(diaryCommands("now a"));
  });
  sites.world.run(10 * SECOND);
  expect(calls.filter(({ results }) => results === null)).toHaveLength(0);
  expect(sites.world.reports).toEqual([]);
});

test("a restarted replica replays the times of references, and a new O-primary gives them too", () => {
  const sites = new Sites("destiny");
  sites.call("now a");
  sites.crash(0);
  sites.call("now b");
  sites.addClient(2);
  expect(sites.call("now c").runs).toBe(1);
  sites.restart(0);
  sites.world.run(5 * SECOND);
  expect(sites.service(0).lines).toEqual(sites.service(2).lines);
});

test("a peer gets a limited number of readings in a status period", () => {
  const sites = new Sites("destiny");
  const content = new ClockAsk({ subject: keyOf("batch") });
  for (let count = 0; count < ANSWERS_MAX + 9; count += 1)
    sites.world.network.send({ from: 1, to: 2, instance: ROOT, content });
  sites.world.run(SECOND);
  expect(sites.answers).toBe(ANSWERS_MAX);
});
