import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { PartEntries } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { guardService } from "./guard-service.ts";

// Other test files run in the same process.

const featureLevel = NEWEST_FEATURE_LEVEL;
const log = (): void => undefined;

function resultOf(command: (state: { list: number[] }) => unknown): unknown {
  const defined = defineService({ name: "any", initial: () => ({ list: [1] }), commands: { command } });
  return decodeJson(guardService(defined.create(), { featureLevel }, log).apply(defined.command("command")));
}

const collator = new Intl.Collator();

test.each<[string, () => unknown]>([
  ["performance.now()", () => performance.now()],
  ["process.hrtime()", () => process.hrtime()],
  ["process.hrtime.bigint()", () => process.hrtime.bigint()],
  ["crypto.randomUUID()", () => crypto.randomUUID()],
  ["crypto.randomUUID()", () => randomUUID()],
  ["crypto.randomBytes()", () => randomBytes(1)],
  ["setTimeout()", () => setTimeout(log)],
  ["setTimeout()", () => sleep(0)],
  ["setImmediate()", () => setImmediate(log)],
  ["queueMicrotask()", () => queueMicrotask(log)],
  ["localeCompare()", () => "a".localeCompare("b")],
  ["toLocaleString()", () => (1000).toLocaleString()],
  ["toLocaleDateString()", () => new Date(0).toLocaleDateString()],
  ["Intl", () => collator.compare("a", "b")],
  ["Intl", () => new Intl.DateTimeFormat().format()],
  ["Intl", () => new Intl.DateTimeFormat().resolvedOptions()],
])("%s throws inside a command, and works outside", (name, use) => {
  expect(() => resultOf(use)).toThrow(`${name} cannot be used in a service`);
  expect(use).not.toThrow();
});

test("local dates are in UTC, whatever the machine's time zone", () => {
  process.env["TZ"] = "Asia/Tokyo";
  const noon = (): Date => new Date("2030-01-01T12:00");
  expect(noon().toISOString()).toBe("2030-01-01T03:00:00.000Z");
  const defined = defineService({
    name: "dates",
    initial: () => ({ due: noon().toISOString() }),
    commands: { dates: ({ due }) => [due, noon().toISOString(), `${new Date(0)}`] },
  });
  const service = guardService(defined.create(), { featureLevel }, log);
  expect(decodeJson(service.apply(defined.command("dates")))).toEqual([
    "2030-01-01T12:00:00.000Z",
    "2030-01-01T12:00:00.000Z",
    "Thu Jan 01 1970 00:00:00 GMT+0000 (Coordinated Universal Time)",
  ]);
});

test.each<[string, () => unknown]>([
  ["Date.now()", () => Date.now()],
  ["new Date()", () => new Date().toJSON()],
  ["Date()", () => Date()],
  ["Math.random()", () => Math.random()],
])("%s in initial refuses the start", (name, use) => {
  const defined = defineService({ name: "born", initial: () => ({ at: use() }), commands: {} });
  expect(() => guardService(defined.create(), { featureLevel }, log)).toThrow(
    `initial of the service "born" failed: ${name} cannot be used here`,
  );
});

test("Date and Math.random give the agreed values, and the invocation itself runs with the real clock", () => {
  const agreed = () => [Date.now(), new Date().getSeconds(), Date(), Math.random(), Math.random()];
  const defined = defineService({
    name: "any",
    initial: () => ({}),
    commands: { agreed },
    queries: { asked: agreed },
  });
  const service = guardService(defined.create(), { featureLevel }, log);
  const invocation = (seed: string): Invocation => ({
    caller: "c".repeat(32),
    isScheduled: false,
    id: () => "i".repeat(32),
    emit: log,
    schedule: () => 1,
    check: log,
    seed: () => seed.repeat(32),
    now: () => 1000 * Math.sign(performance.now()),
  });
  const first = decodeJson(service.apply(defined.command("agreed"), invocation("a"))) as unknown[];
  expect(first.slice(0, 3)).toEqual([
    1000,
    1,
    "Thu Jan 01 1970 00:00:01 GMT+0000 (Coordinated Universal Time)",
  ]);
  expect(first[3]).not.toBe(first[4]);
  expect(decodeJson(service.query(defined.query("asked"), invocation("a")))).toEqual(first);
  expect(decodeJson(service.apply(defined.command("agreed"), invocation("b")))).not.toEqual(first);
});

test("structuredClone copies a part of the state", () => {
  expect(resultOf((state) => [structuredClone(state).list.push(2), state.list])).toEqual([2, [1]]);
});

test("the replaced functions behave as before outside commands", async () => {
  resultOf(() => null);
  class Day extends Date {}
  expect(new Day(5)).toBeInstanceOf(Day);
  expect(structuredClone(new Date(5))).toBeInstanceOf(Date);
  expect([new Date(5).constructor, Date.name, Date.UTC(1970)]).toEqual([Date, "Date", 0]);
  expect(await promisify(setTimeout)(0, "done")).toBe("done");
});

test("the replica's store may use the clock while a command reads from it", () => {
  const defined = defineService({
    name: "stored",
    collections: { items: collection<number>() },
    commands: { write: ({ items }) => items.set("a", 1), read: ({ items }) => items.get("a") },
  });
  const service = guardService(defined.create(), { featureLevel }, log);
  const tree = new StateTree(new HotNodes(digestOf, new MemoryNodes()));
  const entries = new PartEntries(tree, Part.Map);
  service.state.moveInto?.(entries);
  const sorted = tree.sortedEntries!;
  const find = sorted.find.bind(sorted);
  const times: number[] = [];
  sorted.find = (...given) => {
    times.push(Date.now());
    return find(...given);
  };
  service.apply(defined.command("write"));
  expect(decodeJson(service.apply(defined.command("read")))).toBe(1);
  expect(times).not.toEqual([]);
});
