import { present } from "@destiny/core/kernel/invariant";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { simulateLinks } from "./simulate-links.ts";

test.each(["mirbft", "rcc"])(
  "%s: four times the links' rate gives refusals and steady progress, for longer than a call's deadline",
  async (name) => {
    const protocol = present(loadedProtocol(name), "a protocol");
    const { ofLimit, errors, viewChanges, longestSilenceMs } = await simulateLinks({
      protocol,
      replicas: 4,
      seed: 1,
      mbit: 1,
      rtt: 1,
      flowControl: true,
      clients: 8,
      calls: 8,
      bytes: 4_096,
      warmup: 5,
      seconds: 40,
      offer: 120,
    });
    expect([Object.keys(errors), viewChanges]).toEqual([["OverloadedError"], 0]);
    expect(ofLimit).toBeGreaterThan(0.6);
    expect(longestSilenceMs).toBeLessThan(4_000);
  },
);
