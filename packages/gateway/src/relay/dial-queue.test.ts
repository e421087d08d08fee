import { performance } from "node:perf_hooks";
import { afterEach, expect, test, vi } from "vitest";
import { type Dial, DialQueue } from "./dial-queue.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** A gateway whose event loop has this load. */
function scene(utilization = 1) {
  vi.useFakeTimers({ toFake: ["setTimeout", "Date"] });
  vi.spyOn(performance, "now").mockImplementation(() => Date.now());
  vi.spyOn(performance, "eventLoopUtilization").mockReturnValue({ idle: 0, active: 0, utilization });
  const queue = new DialQueue();
  const started: string[] = [];
  const dial = (name: string, count: number, given: Partial<Dial> = {}, handshakeMillis = 1) =>
    Array.from({ length: count }, () => {
      const start = (): void => {
        started.push(name);
        setTimeout(() => leave(), handshakeMillis);
      };
      const leave = queue.enter({ replica: 0, group: "", rank: 0, hasFailed: false, start, ...given });
      return leave;
    });
  const after = (millis: number): string[] => {
    vi.advanceTimersByTime(millis);
    return started.splice(0);
  };
  return { queue, dial, after };
}

test.each([
  [1, 199],
  [0.2, 999],
])("at a load of %d, a gateway begins %d handshakes in a second", (load, count) => {
  const { dial, after } = scene(load);
  for (const replica of [0, 1]) dial("page", 1_000, { replica });
  expect(Math.abs(after(999).length - count)).toBeLessThan(3);
});

test("an organisation does not wait for another's pages, and a link that has left gets no handshake", () => {
  const { dial, after } = scene();
  dial("crowd", 1_000, { group: "crowd" });
  for (const leave of dial("gone", 2, { group: "gone" })) leave();
  dial("modest", 2, { group: "modest" });
  expect(after(20)).toEqual(["crowd", "crowd", "modest", "crowd", "modest"]);
});

test("first links overtake a second one, but only for a limited time", () => {
  const { dial, after } = scene();
  dial("first", 2);
  dial("second", 1, { rank: 1 });
  dial("first", 1_100);
  expect(after(5_100)).not.toContain("second");
  dial("first", 1_000);
  expect(after(500)).toContain("second");
});

test("few links try a replica that is down, and all follow when one has reached it", () => {
  const { queue, dial, after } = scene();
  dial("failed", 100, { hasFailed: true });
  expect(after(999)).toHaveLength(10);
  queue.onReached(0);
  expect(after(500)).toHaveLength(90);
});

test("a silent replica delays no handshake with another", () => {
  const { dial, after } = scene();
  dial("silent", 100, {}, 15_000);
  expect(after(1_000)).toHaveLength(32);
  dial("other", 2, { replica: 1 });
  expect(after(10)).toEqual(["other", "other"]);
});
