import { expect, onTestFinished, test, vi } from "vitest";
import { Heartbeat } from "./heartbeat.ts";

test.each([
  { name: "an idle link", echoes: true, sends: false, events: [20, 40, 60] },
  {
    name: "an idle link with long ticks",
    tick: 15_000,
    echoes: true,
    sends: false,
    events: [15, 30, 45, 60],
  },
  { name: "a message without an answer", echoes: true, sends: true, events: [4, 24, 44] },
  { name: "a message to a silent replica", echoes: false, sends: true, events: [4, "fails at 18"] },
  { name: "an idle link to a silent replica", echoes: false, sends: false, events: [20, "fails at 34"] },
  { name: "a link behind 20 s of other bytes", stood: 20_000, sends: true, events: [20, 24, "fails at 38"] },
])("$name has heartbeats at the seconds $events", ({ tick, echoes, sends, stood = 0, events }) => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const seen: unknown[] = [];
  const write = (): void => {
    seen.push(Date.now() / 1000);
    if (echoes) setTimeout(() => heartbeat.onData(), 1);
  };
  const fail = (): void => {
    seen.push(`fails at ${Date.now() / 1000}`);
    heartbeat.stop();
  };
  const line = {
    get stoodMillis() {
      return Math.min(Date.now(), stood);
    },
  };
  const heartbeat = new Heartbeat({ write }, fail, line, tick);
  if (sends) heartbeat.onSent();
  vi.advanceTimersByTime(60_000);
  expect(seen).toEqual(events);
});
