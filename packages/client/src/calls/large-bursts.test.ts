import { setImmediate as oneTurn } from "node:timers/promises";
import { Bundler } from "@destiny/testkit/client/bundler";
import { expect, onTestFinished, test, vi } from "vitest";
import type { VerifiedReply } from "../proofs/verified-reply.ts";

const OPERATION = new Uint8Array(500_000);
const OUTCOME = { ok: true, result: Uint8Array.of(0) } as const;
const REPLY: VerifiedReply = { client: "", timestamp: 0, seq: 1, entry: 0, outcomes: [OUTCOME], proof: null };

/** Waits until a bundler has gathered what follows a reply. */
async function gathered(): Promise<void> {
  for (let count = 0; count < 3; count += 1) await oneTurn();
}

test.each([
  [[1, 1, 2, 4, 8], []],
  [[1, 1, 2, 4, 4], ["OverloadedError"]],
  [[4, 4, 4], ["OverloadedError"]],
])("a burst of large operations with %j replies a second gets the errors %j", async (rates, expected) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const unanswered: ((reply: VerifiedReply) => void)[] = [];
  const submit = () => new Promise<VerifiedReply>((resolve) => unanswered.push(resolve));
  const bundler = new Bundler({ submit }, { waitMillisMax: 2_500 });
  const errors = new Set<string>();
  for (let i = 0; i < 48; i += 1)
    bundler.execute(OPERATION, { deadlineMillis: 60_000 }).catch(({ name }: Error) => errors.add(name));
  await gathered();
  for (const millis of rates.flatMap((rate) => Array<number>(rate).fill(1_000 / rate))) {
    vi.advanceTimersByTime(millis);
    expect(unanswered).not.toEqual([]);
    unanswered.shift()?.(REPLY);
    await gathered();
  }
  expect([...errors]).toEqual(expected);
});
