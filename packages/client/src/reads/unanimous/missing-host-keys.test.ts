import { setImmediate as turn } from "node:timers/promises";
import {
  describeEpoch,
  FIRST_KEYS,
  IDENTITY,
  REPORT,
  scriptedHandover,
} from "@destiny/testkit/client/scripted-epochs";
import { expect, test } from "vitest";
import type { PageSource } from "../../epochs/epoch-follower.ts";
import { MissingHostKeys } from "./missing-host-keys.ts";

const saved = { ...describeEpoch(1, FIRST_KEYS), featureLevel: 6 };
const keysOf = (digit: string): string[] => Array(3).fill(digit.repeat(64));

function memberWith(digit: string): PageSource {
  const next = { ...saved, hostKeys: keysOf(digit) };
  const handovers = [scriptedHandover({ next, slot: 100, certifiers: FIRST_KEYS })];
  return async (after) => ({
    identity: IDENTITY,
    epoch: 1,
    handovers: handovers.slice(after),
    report: REPORT,
  });
}

test("host keys count only from f + 1 members, which are asked again until they agree, and only in their epoch", async () => {
  const members = [memberWith("b"), memberWith("a"), () => Promise.reject(new Error("down"))];
  let now = 0;
  const missing = new MissingHostKeys({ memberSources: () => members }, { runningMillis: () => now });
  const keysAt = async (millis: number) => {
    now = millis;
    missing.of(saved);
    await turn();
    return missing.of(saved);
  };
  expect([await keysAt(0), await keysAt(10_000)]).toEqual([undefined, undefined]);
  members[2] = memberWith("a");
  expect([await keysAt(19_999), await keysAt(20_000)]).toEqual([undefined, keysOf("a")]);
  missing.reset();
  expect(missing.of(saved)).toBeUndefined();
});
