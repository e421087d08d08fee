import { expect, test } from "vitest";
import { planOf, playPlan, subjectOf } from "../campaign/subject.ts";
import type { Harness } from "../harness/harness.ts";
import { run } from "../run/run.ts";
import { simulateLinks } from "./simulate-links.ts";

const DESTINY = subjectOf({ protocol: "destiny", n: 3, slow: 0, links: true });
const OVERLOAD = {
  protocol: DESTINY.protocol,
  replicas: 5,
  seed: 1,
  mbit: 4,
  rtt: 1,
  flowControl: true,
  clients: 10,
  calls: 8,
  bytes: 30_000,
  warmup: 12,
  seconds: 8,
};

test("overloaded links carry twice what one leader could, and less than one leader could without flow control", async () => {
  const load = { clients: 20, calls: 4 };
  for (const options of [OVERLOAD, { ...OVERLOAD, ...load }]) {
    const result = await simulateLinks(options);
    expect([result.viewChanges, result.errors]).toEqual([0, {}]);
    expect(result.ofLimit).toBeGreaterThan(0.5);
    expect(result.copies).toBeLessThan(1.25);
  }
  expect((await simulateLinks({ ...OVERLOAD, ...load, flowControl: false })).ofLimit).toBeLessThan(0.25);
});

test.each(["idle", "busy"])(
  "19 replicas with %s processors on 1 Mbit/s spread their clients and serve them, without a view change",
  async (processors) => {
    // Replies come in waves that are 7 s apart, so the measurement covers two whole periods.
    const load = { clients: 38, calls: 12, bytes: 4_096, warmup: 13, seconds: 14 };
    const cluster = { replicas: 19, mbit: 1, seemsBusy: processors === "busy" };
    const { viewChanges, ofLimit } = await simulateLinks({ ...OVERLOAD, ...load, ...cluster });
    expect(viewChanges).toBe(0);
    expect(ofLimit).toBeGreaterThan(0.5);
  },
);

test("puts of 8 kB from more connections than the links can serve are served or refused, and none times out", async () => {
  const load = { clients: 200, calls: 1, bytes: 7_800, warmup: 25, seconds: 10 };
  const { errors, ofLimit } = await simulateLinks({ ...OVERLOAD, ...load, replicas: 3, mbit: 0.7 });
  expect(Object.keys(errors)).toEqual(["OverloadedError"]);
  expect(ofLimit).toBeGreaterThan(0.4);
});

test("a scenario with lost packets and a crash gives the same result twice", async () => {
  const scenario = { ...OVERLOAD, bytes: 2_000, loss: 1, kill: 4, warmup: 1, seconds: 2 };
  const result = await simulateLinks(scenario);
  expect(result.ofLimit).toBeGreaterThan(0);
  expect(await simulateLinks(scenario)).toEqual(result);
});

test("a campaign's burst is served in time, and violates L14 if the replicas stop hearing each other", () => {
  const plan = planOf(DESTINY, 13);
  const { finding, tally } = playPlan(DESTINY, plan);
  expect([finding, tally.get("bursts served in time")]).toEqual([null, 1]);
  const watchers = (harness: Harness): [] => {
    harness.drop(() => harness.world.engine.now > plan.troubleMicros);
    return [];
  };
  expect(run({ plan, protocol: DESTINY.protocol, watchers }).finding?.oracle).toBe("L14 burst");
});

test("a burst of several clients is served in time, and violates L14 without flow control", () => {
  const subject = subjectOf({ protocol: "dqpbft", n: 4, slow: 0, links: true });
  const plan = planOf(subject, 19);
  expect(playPlan(subject, plan).finding).toBeNull();
  const links = { rates: [], ...plan.links, lacksFlowControl: true };
  expect(playPlan(subject, { ...plan, links }).finding?.oracle).toBe("L14 burst");
});

test("puts that are offered by the clock replace those of the waiting clients", async () => {
  const scenario = { ...OVERLOAD, replicas: 3, clients: 2, calls: 1, bytes: 100, warmup: 0, seconds: 2 };
  // The two puts that were under way count as well.
  expect((await simulateLinks({ ...scenario, offer: 10 })).perS).toBe(11);
});
