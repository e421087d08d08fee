import { describe, expect, test } from "vitest";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { EventLog } from "./event-log.ts";

const AMPLE = 2 ** 30;
const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

function emptyLog() {
  const stored = new Map<string, Uint8Array>();
  const entries = {
    get: (key: Uint8Array) => stored.get(textOf(key)),
    put: (key: Uint8Array, value: Uint8Array) => stored.set(textOf(key), new Uint8Array(value)),
    delete: (key: Uint8Array) => stored.delete(textOf(key)),
  } as unknown as Entries;
  const open = (featureLevel: number, eventsAfter?: number): EventLog => {
    const log = new EventLog({ featureLevel, eventsKept: 5_120, retention: { eventsAfter } });
    log.open(entries);
    return log;
  };
  return { open, count: (text: string) => [...stored.values()].map(textOf).join().split(text).length - 1 };
}

function emit(log: EventLog, text: string, times: number, writer = "a"): void {
  const event = { type: "noted", key: Buffer.from(writer), data: Buffer.from(text) };
  for (let i = 0; i < times; i += 1) log.append(event, writer.repeat(32));
  log.flush();
}

describe.each([
  { before: 9, level: 9 },
  { before: 9, level: 10 },
  { before: 10, level: 10 },
])("at level $level, with events of level $before", ({ before, level }) => {
  test("an erasure takes bounded steps across restarts, and keeps the later events of the same group", () => {
    const { open, count } = emptyLog();
    emit(open(before), "secret", 5_000);
    emit(open(before), "later", 2);
    let steps = 0;
    for (let log = open(level, 5_000); log.needsTrim(AMPLE); log = open(level, 5_000)) {
      log.trim(AMPLE);
      emit(log, "later", 1);
      steps += 1;
    }
    expect([steps, count("secret"), count("later"), open(level).expired]).toEqual([3, 0, 5, 5_000]);
    expect(textOf(open(level).read(5_001))).toContain("later");
  });

  test("an erasure reaches the events that only a writer's quota still keeps", () => {
    const { open, count } = emptyLog();
    emit(open(before), "secret", 3);
    emit(open(before), "later", 2);
    emit(open(before), "other", 9_000, "b");
    expect(count("secret")).toBe(3);
    const log = open(level, 3);
    log.trim(AMPLE);
    log.flush();
    expect(count("secret")).toBe(0);
    expect([...(open(level, 3).quotas?.after(0) ?? [])].map(({ number }) => number)).toEqual([4, 5]);
  });

  test("a number beyond the log's end erases no future event", () => {
    const { open, count } = emptyLog();
    const log = open(level, 100);
    log.trim(AMPLE);
    emit(log, "later", 2);
    open(level, 100).trim(AMPLE);
    expect(count("later")).toBe(2);
  });
});
