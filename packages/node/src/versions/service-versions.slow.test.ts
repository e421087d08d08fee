import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { decodeValue, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { PartEntries } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { Schedule } from "@destiny/core/replica/execution/time/schedule";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service, ServiceId } from "@destiny/core/service/interface/service";
import { versionOf } from "@destiny/core/service/interface/version-tag";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import { DamagedStateError, HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { tryConversion } from "@destiny/runtime/determinism/guard/guarded-conversion";
import { currentScope } from "@destiny/runtime/program/command-scope";
import type { Program } from "@destiny/runtime/program/program";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test, vi } from "vitest";
import { loadReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { encodeDescription } from "../genesis/description.ts";
import { administratorsOf } from "../genesis/epoch.ts";
import type { Genesis } from "../genesis/genesis.ts";
import { factsInForce } from "../process/facts/facts-on-demand.ts";
import { ServiceVersions } from "./service-versions.ts";

// Other test files run in the same process.

let made: Genesis | undefined;

/** The configuration of an epoch. */
async function epoch(number: number, service: ServiceId | undefined): Promise<Genesis> {
  made ??= loadReplicaConfiguration((await makeCluster({})).replicaDirectories[0] ?? "").genesis;
  const named = service && { service: { name: service.name, version: service.version } };
  const first = { ...made, ...named, parameters: { ...made.parameters, featureLevel: NEWEST_FEATURE_LEVEL } };
  const later = { epoch: number, identity: "ab".repeat(32), administrators: administratorsOf(made) };
  return number === 0 ? first : { ...first, ...later, start: { slot: 9, state: "cd".repeat(32) } };
}

function changeTo({ start: _, ...next }: Genesis): Reconfiguration {
  return { epoch: next.epoch ?? 0, serial: 1, description: encodeDescription(next), required: [] };
}

const versionsOf = (program: Program, assumed?: ServiceId) =>
  new ServiceVersions(program, { log: () => undefined, assumed });
const nodes = new HotNodes(digestOf, new MemoryNodes());
const dump = (tree: StateTree) => [...tree.part(Part.Map)].map(({ key, value }) => `${key}=${value}`);

/** Does to a service what a new replica does: gives it a new tree, and restores the state of another tree. */
function inTree(service: Service, before?: StateTree): StateTree {
  const tree = new StateTree(nodes);
  service.state.moveInto?.(new PartEntries(tree, Part.Map));
  if (before !== undefined) tree.adopt(before.capture().root);
  return tree;
}

const v1 = defineService({
  name: "stock",
  collections: { items: collection<number>() },
  commands: { set: ({ items }, count: number) => items.set("nails", count) },
  queries: { get: ({ items }) => items.get("nails") },
});

const v2 = defineService({
  name: "stock",
  version: 2,
  previous: v1,
  convertsFrom: 1,
  collections: { items: collection<{ count: number }>() },
  founding: {
    "~standard": { version: 1, vendor: "test", validate: () => ({ issues: [{ message: "no" }] }) },
  },
  initial: (_state, _founding: unknown) => undefined,
  convert(state, before) {
    for (const [key, count] of before.items.entries()) {
      state.items.set(key, { count });
      if (count < 0) throw new Error(`${key} are\nmissing`);
    }
  },
  commands: {},
  queries: { read: ({ items }) => items.get("nails") },
});

test("a trial changes nothing, the conversion does, and the next epoch runs and describes the next version", async () => {
  const first = await epoch(0, v1);
  const next = await epoch(1, v2);
  const versions = versionsOf(v2);
  const facts = factsInForce(versions, first, "k".repeat(32));
  const old = versions.open(first);
  const tree = inTree(old);
  old.apply(v1.command("set", 5));
  const before = dump(tree);
  expect(versions.readiness(next)).toBeNull();
  expect([dump(tree), facts().version]).toEqual([before, "1"]);

  expect(versions.convert(changeTo(next))).toBe(true);
  const service = versions.open(next);
  inTree(service, tree);
  expect(decodeJson(service.query(v2.query("read")))).toEqual({ count: 5 });
  expect(facts()).toMatchObject({ version: "2", functions: [{ name: "read" }] });
  expect(versions.readiness(await epoch(2, v1))).toMatch(/version 1 precedes version 2.*revertTo/);
});

test("a conversion that throws changes nothing, and the old version goes on", async () => {
  const next = await epoch(1, v2);
  const versions = versionsOf(v2);
  const old = versions.open(await epoch(0, v1));
  const tree = inTree(old);
  old.apply(v1.command("set", -1));
  const before = dump(tree);
  const failure = "the conversion of the data to version 2 failed: nails are missing";
  expect(versions.readiness(next)).toBe(`in a trial, ${failure}`);
  expect(versions.convert(changeTo(next))).toBe(false);
  expect([versions.failure, dump(tree)]).toEqual([failure, before]);

  old.apply(v1.command("set", 1));
  expect([versions.convert(changeTo(next)), versions.failure]).toEqual([true, null]);
});

test("a damaged store stops the replica, and does not cancel the change", async () => {
  const next = await epoch(1, v2);
  const versions = versionsOf(v2);
  vi.spyOn(inTree(versions.open(await epoch(0, v1))), "get").mockImplementation(() => {
    throw new DamagedStateError("a bad page");
  });
  expect(() => versions.convert(changeTo(next))).toThrow(DamagedStateError);
});

test("a program that lacks a version is not ready, and stops where it must execute the change", async () => {
  const next = await epoch(1, v2);
  const versions = versionsOf(v1);
  const lacks = /"stock", version 2, and this program has the service "stock", version 1/;
  expect(() => versions.open(next)).toThrow(lacks);
  versions.open(await epoch(0, v1));
  expect(versions.readiness(next)).toMatch(lacks);
  expect(() => versions.convert(changeTo(next))).toThrow(ConfigurationError);
});

test("where a genesis names no service, the remembered version runs, or else the oldest", async () => {
  expect(versionsOf(v2).open(await epoch(0, undefined)).id?.version).toBe("1");
  expect(versionsOf(v2, v2).open(await epoch(1, undefined)).id?.version).toBe("2");
});

test("the trial of an endless conversion ends, whether or not the loop reads the state", () => {
  for (const reads of [true, false]) {
    const endless = defineService({
      name: "stock",
      version: 2,
      commands: {},
      previous: v1,
      convertsFrom: 1,
      collections: { items: collection<number>() },
      convert({ items }) {
        for (;;) if (reads) items.has("nails");
      },
    });
    expect(tryConversion(new Convertible(v1.create(), [v1, endless]), "2", 400)).toMatch(
      /has not ended, and reads no further entries/,
    );
    expect(currentScope()).toBe("replica");
  }
});

test("a trial that has lacked the processor is repeated, and is no endless loop", () => {
  let isStarved = true;
  const starved = defineService({
    name: "stock",
    version: 2,
    commands: {},
    previous: v1,
    convertsFrom: 1,
    collections: { items: collection<number>() },
    convert() {
      if (!isStarved) return;
      isStarved = false;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_000);
    },
  });
  expect(tryConversion(new Convertible(v1.create(), [v1, starved]), "2", 200)).toBeNull();
  expect(isStarved).toBe(false);
});

test("the trial of a slow conversion is limited by its entries, not by its time", () => {
  const trialOf = (count: number): string | null => {
    const slow = defineService({
      name: "stock",
      version: 2,
      commands: {},
      previous: v1,
      convertsFrom: 1,
      collections: { items: collection<number>() },
      convert({ items }) {
        for (let at = 0; at < count; at += 1) {
          if (at % 10 === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.5);
          items.set(`${at}`, at);
        }
      },
    });
    return tryConversion(new Convertible(v1.create(), [v1, slow]), "2", 300);
  };
  expect(trialOf(7_000)).toBeNull();
  expect(trialOf(13_000)).toMatch(/may touch 10000 entries of collections: .*convertEach/);
});

test("the old version holds a converted snapshot that it cannot read, also after a restart", async () => {
  const common = { name: "text", commands: {} };
  const plain = defineService({ ...common, initial: () => ({ text: "hello" }) });
  const custom = defineService({
    ...common,
    version: 2,
    previous: plain,
    convertsFrom: 1,
    initial: () => new Set<string>(),
    snapshot: (letters: Set<string>) => encodeUtf8([...letters].join("")),
    restore: (bytes) => new Set(decodeUtf8(bytes)),
    convert: ({ text }) => new Set(text),
    queries: { size: (letters) => letters.size },
  });
  const first = await epoch(0, plain);
  const next = await epoch(1, custom);
  const versions = versionsOf(custom);
  const { state } = versions.open(first);
  state.takeDirty();
  versions.convert(changeTo(next));
  expect([state.takeDirty(), pagesOf(state)]).toEqual([[0], [encodeUtf8("helo")]]);

  const restarted = versionsOf(custom).open(first).state;
  restarted.load(pagesOf(state));
  expect(pagesOf(restarted)).toEqual(pagesOf(state));
  expect(() => restarted.load([encodeUtf8("hello")])).toThrow(/not JSON/);
  const service = versions.open(next);
  service.state.load(pagesOf(restarted));
  expect(decodeJson(service.query(custom.query("size")))).toBe(4);
});

test("an instance moves into a map once, and then works on the tree of each epoch", async () => {
  const store = new KeyValue();
  const moved = vi.spyOn(store.state, "moveInto");
  const versions = versionsOf(store);
  const old = versions.open(await epoch(0, store.id));
  old.apply(encodePut("a", encodeUtf8("flat")));
  const first = inTree(old);
  const generation = store.state.entries?.tree?.generation();

  const service = versions.open(await epoch(1, store.id));
  const before = dump(first);
  const second = inTree(service);
  expect(store.state.entries?.tree?.generation()).not.toBe(generation);
  second.adopt(first.capture().root);
  service.apply(encodePut("b", encodeUtf8("tree")));
  expect(decodeValue(service.query(encodeGet("a")))).toEqual(encodeUtf8("flat"));
  expect([dump(first), dump(second).length, moved.mock.calls.length]).toEqual([before, 2, 1]);
});

test("access rules hold in every epoch, also for an instance", async () => {
  const access = [{ clients: ["anyone"], read: ["public/"], write: [] }];
  for (const program of [new KeyValue(), undefined]) {
    const versions = new ServiceVersions(program, { log: () => undefined });
    for (const number of [0, 1]) {
      const service = versions.open({ ...(await epoch(number, undefined)), access });
      const mayRead = (key: string) => service.mayReadEvents?.("k", { key: encodeUtf8(key), isPrefix: true });
      expect([mayRead("public/"), mayRead("secret/")]).toEqual([true, false]);
    }
  }
});

const APPROVED = "a".repeat(64);
const OTHER = "b".repeat(64);
const LOADED = "c".repeat(64);
const withCode = (program: Program, digest: string, mayDiffer = false) =>
  new ServiceVersions(program, {
    log: () => undefined,
    code: { sourceDigest: digest, loadedDigest: () => LOADED, mayDiffer },
  });

test("a program with another digest is not ready for an upgrade, and does not convert", async () => {
  const first = await epoch(0, v1);
  const unnamed = await epoch(1, v2);
  const next = { ...unnamed, programDigest: APPROVED };
  const other = withCode(v2, OTHER);
  inTree(other.open(first));
  expect(other.readiness(next)).toContain(`this program has ${LOADED}`);
  expect(() => other.convert(changeTo(next))).toThrow(ConfigurationError);
  expect(other.readiness(unnamed)).toBeNull();
  expect(withCode(v2, OTHER, true).readiness(next, first)).toContain(LOADED);
  expect(withCode(v2, APPROVED).readiness(next, first)).toBeNull();
});

test("after an upgrade, other code without a copy of the approved program starts only with the operator's consent", async () => {
  const inForce = { ...(await epoch(1, v1)), programDigest: APPROVED };
  expect(() => withCode(v1, OTHER).open(inForce)).toThrow("needs a new version");
  expect(() => withCode(v2, OTHER).open(inForce)).toThrow("the folder has no such copy");
  for (const versions of [withCode(v1, APPROVED), withCode(v1, OTHER, true)]) {
    expect(versions.open(inForce).id?.version).toBe("1");
    expect(versions.readiness({ ...inForce, epoch: 2 })).toBeNull();
  }
});

test("a stored epoch may name the digest of the sources or that of the modules", async () => {
  const inForce = { ...(await epoch(1, v1)), programDigest: APPROVED };
  expect(withCode(v1, APPROVED).open(inForce).id?.version).toBe("1");
  const code = { loadedDigest: () => LOADED, modulesDigest: () => APPROVED, mayDiffer: false };
  expect(new ServiceVersions(v1, { log: () => undefined, code }).open(inForce).id?.version).toBe("1");
});

test("a founding version gets a copy, which is removed once other code has run", async () => {
  const keep = vi.fn();
  const forget = vi.fn();
  const open = async (program: Program): Promise<number[]> => {
    const code = { loadedDigest: () => OTHER, mayDiffer: false, keep, forget };
    new ServiceVersions(program, { log: () => undefined, code }).open(await epoch(0, v1));
    return [keep, forget].map(({ mock }) => mock.calls.length);
  };
  expect(await open(v1)).toEqual([1, 0]);
  expect(await open(v2)).toEqual([1, 1]);
  keep.mockImplementation(() => {
    throw new Error("the disk is full");
  });
  expect(await open(v1)).toEqual([2, 2]);
});

/**
 * A schedule with one command without a version, as old data may have, and a version that may declare that
 * command.
 */
function scheduledBefore(fromPrevious: "unchanged" | undefined) {
  const entries = new PartEntries(new StateTree(nodes), Part.Time);
  const schedule = new Schedule(entries);
  schedule.add({ at: 1, caller: "c".repeat(32), command: encodeUtf8('["set",1]') }, 1);
  const later = defineService({
    name: "stock",
    version: 2,
    previous: v1,
    convertsFrom: 1,
    ...(fromPrevious && { fromPrevious }),
    collections: { items: collection<number>() },
    commands: { set: () => null },
  });
  return { schedule, versions: versionsOf(later) };
}

test("a scheduled command that the next version does not take stops the upgrade", async () => {
  const { schedule, versions } = scheduledBefore(undefined);
  const first = await epoch(0, v1);
  const next = await epoch(1, v2);
  inTree(versions.open(first));
  expect(versions.readiness(next, first, schedule)).toContain("have not run (set of version 1)");
  expect(versions.convert(changeTo(next), schedule)).toBe(false);
  expect(versionOf(schedule.take().command)).toBeUndefined();
});

test("an upgrade gives a scheduled command without a version the running one", async () => {
  const { schedule, versions } = scheduledBefore("unchanged");
  inTree(versions.open(await epoch(0, v1)));
  expect(versions.convert(changeTo(await epoch(1, v2)), schedule)).toBe(true);
  expect(versionOf(schedule.take().command)).toBe("1");
});

async function atLevel9(number: number, service: ServiceId): Promise<Genesis> {
  const newest = await epoch(number, service);
  return { ...newest, parameters: { ...newest.parameters, featureLevel: 9, versionLevel: undefined } };
}

test("a conversion that names no version comes into force only below level 10, and then stays in force", async () => {
  const shared = { name: "count", rules: "0.7", initial: () => ({ count: 0 }), commands: {} } as const;
  const first = defineService(shared);
  const second = defineService({ ...shared, version: 2, previous: first, convert: (state) => state });
  const versions = versionsOf(second);
  versions.open(await atLevel9(0, first));
  const flaw = expect.stringContaining("write convertsFrom: 1");
  expect(versions.places.flaws).toEqual([{ version: "2", flaw }]);
  expect(versions.readiness(await epoch(1, second))).toEqual(flaw);
  expect(versions.readiness(await atLevel9(1, second))).toBeNull();
  versions.open(await atLevel9(1, second));
  expect(versions.readiness(await epoch(2, second))).toBeNull();
});

test("below level 10, no version without rules comes into force or converts data", async () => {
  const shared = {
    name: "count",
    initial: () => ({ count: 0 }),
    commands: {},
    fromPrevious: "unchanged",
  } as const;
  const first = defineService({ name: "count", rules: "0.7", initial: shared.initial, commands: {} });
  const unnamed = defineService({ ...shared, version: 2, previous: first, convertsFrom: 1 });
  const last = defineService({ ...shared, version: 3, rules: "0.7", previous: unnamed, convertsFrom: 2 });
  const versions = versionsOf(last);
  versions.open(await atLevel9(0, first));
  expect(versions.places.needingRaise).toEqual(["2", "3"]);
  for (const version of [unnamed, last]) {
    const next = await atLevel9(1, version);
    expect(versions.readiness(next)).toContain('version 2 of the service "count" names no rules');
    expect(() => versions.convert(changeTo(next))).toThrow("names no rules");
  }
  expect(versions.readiness(await epoch(1, last))).toBeNull();
  const running = await atLevel9(1, unnamed);
  expect(() => versions.open(running)).toThrow("migrate --check");
});

test("below level 10, no version runs that has an index with several keys", async () => {
  const shared = { name: "tags", rules: "0.7", commands: {} } as const;
  const notes = collection<string[]>();
  const first = defineService({ ...shared, collections: { notes } });
  const collections = { notes: notes.withIndexes({ byTag: { keys: (tags) => tags } }) };
  const second = defineService({ ...shared, version: 2, previous: first, collections });
  const versions = versionsOf(second);
  versions.open(await atLevel9(0, first));
  const cause = 'version 2 of the service "tags" has an index with several keys, which feature level 9 lacks';
  const next = await atLevel9(1, second);
  expect(versions.readiness(next)).toContain(cause);
  expect(versions.readiness(await epoch(1, second))).toBeNull();
  expect(() => versions.open(next)).toThrow(cause);
});
