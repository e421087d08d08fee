import { expect, test } from "vitest";
import { Random } from "../../../kernel/random.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { EventLog } from "./event-log.ts";
import { encodeEvent } from "./event-questions.ts";

const textOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
const RETENTION = { eventsKept: 512, eventBytesKept: 1_048_576 };

/** A log over a map, which notes each change of the map, and how many bytes are read from it. */
class Replica {
  readonly stored = new Map<string, Uint8Array>();
  readonly changes: string[] = [];
  readBytes = 0;
  writtenBytes = 0;
  log!: EventLog;

  constructor(featureLevel: number) {
    this.open(featureLevel);
  }

  open(featureLevel: number, eventsAfter?: number): void {
    const { stored, changes } = this;
    this.log = new EventLog({ ...RETENTION, featureLevel, retention: { eventsAfter } });
    this.log.open({
      get: (key) => {
        const value = stored.get(textOf(key));
        this.readBytes += value?.length ?? 0;
        return value;
      },
      put: (key, value) => {
        const old = stored.get(textOf(key));
        if (old !== undefined && Buffer.compare(old, value) === 0) return true;
        changes.push(`${textOf(key)} ${value.length}`);
        this.writtenBytes += value.length;
        stored.set(textOf(key), value.slice());
        // A view of a value ends when its key changes.
        return old?.fill(0xee) !== undefined;
      },
      delete: (key) => {
        if (stored.get(textOf(key))?.fill(0xee) !== undefined) changes.push(textOf(key));
        return stored.delete(textOf(key));
      },
    } as Entries);
  }

  /** The marks, and the events that the quotas keep. */
  get summary(): unknown {
    const { count, expired, deleted, storedBytes, quotas } = this.log;
    const kept = [...(quotas?.after(0) ?? [])].map(({ number, encoded }) => [number, textOf(encoded)]);
    return { count, expired, deleted, storedBytes, kept };
  }
}

function eventOf(serial: number, size: number, key = "") {
  const data = Buffer.alloc(size + 9, serial % 26).fill(`<${String(serial).padStart(7, "0")}>`, size);
  return { type: "noted", key: new Uint8Array(Buffer.from(key)), data };
}

test.each([1, 2, 3, 4])(
  "seed %i: segments keep what a list and level 9 keep, across a raise, restarts, restores and erasures",
  (seed) => {
    const random = new Random(seed);
    const [old, steady, restarted] = [new Replica(9), new Replica(9), new Replica(9)];
    const all = [old, steady, restarted];
    const list: string[] = [];
    const raiseAt = seed === 1 ? 0 : 300 * (seed - 1);
    let eventsAfter: number | undefined;
    let hasShared = false;
    const reopen = (serial: number, replicas = all): void => {
      for (const each of all) each.log.flush();
      for (const each of replicas) each.open(each === old || serial < raiseAt ? 9 : 10, eventsAfter);
    };

    for (let serial = 0; serial < 2_500; serial += 1) {
      if (serial === raiseAt) reopen(serial);
      const writer = random.below(8) === 0 ? random.below(60) : 0;
      const size = random.below([200, 200, 200, 3_000][random.below(4)] as number);
      const key = serial > 50 ? `${writer}/` : "";
      const event = eventOf(serial, random.below(200) === 0 ? 100 * size : size, key);
      list.push(textOf(encodeEvent(event)));
      const bytesKept = serial === 2_000 ? 0 : RETENTION.eventBytesKept;
      for (const { log } of all) log.append(event, String(writer).padEnd(32));
      for (const { log } of all) log.trim(bytesKept);

      const { count, deleted } = restarted.log;
      const back = random.below(count - deleted + 1);
      if (back > 0 && textOf(restarted.log.read(count + 1 - back)) !== list.at(-back))
        expect.fail(`the event ${count + 1 - back} differs`);
      if (random.below(60) > 0) continue;

      reopen(serial, [restarted]);
      expect([steady.summary, restarted.summary]).toEqual([old.summary, old.summary]);
      hasShared ||= [...(restarted.log.quotas?.after(0) ?? [])].length > 0;
      if (random.below(12) === 0) for (const { log } of all) log.renumberAfter(count + serial + 1);
      else if (random.below(6) === 0) {
        const survivors = random.below(1_200);
        eventsAfter = Math.max(1, count - survivors);
        reopen(serial);
        for (const { log } of all) while (log.isErasing) log.trim(RETENTION.eventBytesKept);
        const text = [...restarted.stored.values()].map(textOf).join();
        const serials = [...text.matchAll(/<(\d{7})>/g)].map(([, digits]) => Number(digits));
        expect(Math.min(...serials)).toBeGreaterThan(serial - survivors);
      }
    }

    expect(hasShared).toBe(true);
    // The shape of the tree depends on the order of the changes.
    expect(restarted.changes).toEqual(steady.changes);
    for (const { log } of all) while (log.needsTrim(0)) log.trim(0);
    reopen(raiseAt);
    // Only the marks, bounds and summaries are left, and no group or segment.
    expect([...restarted.stored.keys()].filter(({ length }) => length > 3)).toEqual([]);
  },
);

function withEvents(count: number, size: number): Replica {
  const replica = new Replica(10);
  for (let serial = 0; serial < count; serial += 1) replica.log.append(eventOf(serial, size));
  replica.log.flush();
  replica.open(10);
  return replica;
}

test("each event is written once, and a checkpoint writes only the open segments again", () => {
  const replica = withEvents(500, 1_000);
  expect(replica.writtenBytes).toBeLessThan(1.01 * replica.log.storedBytes);
  expect(replica.changes.length).toBeLessThan(15);
  replica.writtenBytes = 0;
  replica.log.flush();
  expect(replica.writtenBytes).toBe(0);
  replica.log.append(eventOf(500, 1));
  replica.log.flush();
  expect(replica.writtenBytes).toBeLessThan(70_000);
});

test("reading events fetches each segment once, and their sizes need no segment of events", () => {
  const replica = withEvents(500, 1_000);
  replica.readBytes = 0;
  const bytes = replica.log.bytesOf(0, 500);
  expect(replica.readBytes).toBeLessThan(4_096);
  replica.log.read(100);
  expect(replica.readBytes).toBeLessThan(70_000);
  for (let number = 1; number <= 500; number += 1) replica.log.read(number);
  expect(replica.readBytes).toBeLessThan(1.02 * bytes);
});
