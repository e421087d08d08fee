import { expect, test } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { type LinksScenario, simulateLinks } from "./simulate-links.ts";

function simulate(name: string, scenario: Partial<LinksScenario>): ReturnType<typeof simulateLinks> {
  return simulateLinks({
    protocol: subjectOf({ protocol: name, n: 4, slow: 0, links: true }).protocol,
    replicas: 4,
    seed: 1,
    mbit: 2,
    rtt: 20,
    flowControl: true,
    spread: true,
    clients: 4,
    calls: 1,
    bytes: 4_096,
    warmup: 1,
    seconds: 2,
    ...scenario,
  });
}

test.each(["destiny", "dqpbft", "rcc", "mirbft"])(
  "%s serves again within 0.7 s after the connections of replica 0 close",
  async (name) => {
    expect((await simulate(name, { kill: 0 })).longestSilenceMs).toBeLessThan(700);
  },
);

test.each(["destiny", "dqpbft", "rcc"])(
  "%s replaces nobody and sends a value once when it needs six seconds to reach a quorum",
  async (name) => {
    const result = await simulate(name, { mbit: 0.5, clients: 1, bytes: 120_000, warmup: 0, seconds: 9 });
    expect(result.viewChanges).toBe(0);
    expect(result.ofLimit).toBeGreaterThan(0);
    expect(result.copies).toBeLessThan(1.4);
  },
);

test("an O-primary whose link cannot carry the batches is replaced once", async () => {
  const result = await simulate("dqpbft", {
    mbit: 8,
    bytes: 30_000,
    thin: { replica: 0, mbit: 2 },
    calls: 3,
    seconds: 7,
  });
  expect(result.viewChanges).toBe(1);
});
