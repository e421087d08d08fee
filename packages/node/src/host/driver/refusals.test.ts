import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { expect, test, vi } from "vitest";
import { Refusals } from "./refusals.ts";

test("differing states are logged once at error level, however many peers have another state", () => {
  const log = vi.fn();
  const refusals = new Refusals(log);
  refusals.report(3, "another reason");
  for (const peer of [1, 2, 1]) refusals.report(peer, Misbehaviour.OtherState);
  expect(log.mock.calls.filter(([level]) => level === "error")).toEqual([
    ["error", expect.stringContaining("states differ after the same commands"), { peer: 1 }],
  ]);
});
