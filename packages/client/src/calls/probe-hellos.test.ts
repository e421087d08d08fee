import { REAL_TIMING } from "@destiny/system/time/running-time";
import { expect, onTestFinished, test, vi } from "vitest";
import { ProbeHellos } from "./probe-hellos.ts";

test.each(["answers", "is late"])("further replicas get their hellos when the first %s", async (event) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const hellos = new ProbeHellos({ ...REAL_TIMING, runningMillis: () => Date.now() });
  vi.advanceTimersByTime(10);
  expect(hellos.turnOf(2)).toBeUndefined();
  const greet = vi.fn();
  void Promise.resolve(hellos.turnOf(0)).then(greet);
  hellos.onSettled(1);
  await vi.advanceTimersByTimeAsync(900);
  expect(greet).not.toHaveBeenCalled();

  if (event === "answers") hellos.onSettled(2);
  await vi.advanceTimersByTimeAsync(event === "answers" ? 0 : 100);
  expect(greet).toHaveBeenCalled();
  expect(hellos.turnOf(3)).toBeUndefined();
  expect([hellos.roundTripOf(2, 900_000), hellos.roundTripOf(0, 3_000)]).toEqual([5_000, 3_000]);
});
