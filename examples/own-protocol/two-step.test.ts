import { simulate } from "destiny/lab";
import { expect, test } from "vitest";
import twoStep from "./two-step.ts";

// tests/lab/own-protocol.soak.test.ts runs the suites, the checker and a real cluster.

test.each(["single", "dqbft"] as const)(
  "%s: commands execute after the first primary has crashed",
  (compose) => {
    const { f, executed, violations } = simulate(twoStep, {
      compose,
      wan: "uniform:400",
      clients: 6,
      batch: 1,
      seconds: 40,
      events: [{ type: "crash", at: 1_000_000, replicas: [0] }], // Before the warm-up ends and counting begins.
    });
    expect([f, violations]).toEqual([1, []]);
    expect(executed).toBeGreaterThan(0);
  },
);
