import { present } from "@destiny/core/kernel/invariant";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { simulateLinks } from "./simulate-links.ts";

test("clients that a thin coordinator has sent away do not all return to it after their late replies", async () => {
  const { clientsAt } = await simulateLinks({
    protocol: present(loadedProtocol("destiny"), "a protocol"),
    replicas: 13,
    seed: 1,
    mbit: 1,
    rtt: 30,
    clients: 14,
    calls: 8,
    bytes: 4_096,
    warmup: 0,
    seconds: 22,
    flowControl: true,
    thin: { replica: 0, mbit: 0.2 },
  });
  expect(Math.max(...clientsAt)).toBeLessThan(6);
});

test.each(["destiny", "rcc"])(
  "%s: eight clients of one replica spread evenly over four slow links within four seconds",
  async (name) => {
    const { clientsAt, errors, viewChanges } = await simulateLinks({
      protocol: present(loadedProtocol(name), "a protocol"),
      replicas: 4,
      seed: 1,
      mbit: 4,
      rtt: 1,
      clients: 8,
      calls: 8,
      bytes: 10_000,
      warmup: 0,
      seconds: 4,
      flowControl: true,
    });
    expect({ clientsAt, errors, viewChanges }).toEqual({
      clientsAt: [2, 2, 2, 2],
      errors: {},
      viewChanges: 0,
    });
  },
);
