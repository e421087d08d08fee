import fs, {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { STATE_KINDS } from "@destiny/core/frames";
import { Counter } from "@destiny/core/wire/statement";
import { openBls } from "@destiny/crypto/bls/open";
import { signerCryptographyOf } from "@destiny/crypto/trusted/cryptography";
import type { CertifyRequest } from "@destiny/signer/counters/request";
import { HISTORY_SIZE } from "@destiny/signer/counters/threshsign";
import { createSignerDirectory, type SignerKey } from "@destiny/signer/folder/signer-directory";
import { openSigner } from "@destiny/signer/signer";
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { Store } from "../../store/store.ts";
import { StopList } from "../setup/stop-list.ts";
import { EmbeddedFolder, pastOfSigner } from "./embedded-folder.ts";
import { EmbeddedSubsystem, type EmbeddedSubsystemOptions } from "./embedded-subsystem.ts";
import { recordLastSigner } from "./last-signer.ts";

const KEY: SignerKey = {
  preamble: { cluster: "c".repeat(32), configuration: 0 },
  replica: 1,
  bootEpoch: 7,
  instances: 2,
  scheme: "list",
  shareSecret: "01".repeat(32),
  identitySeed: "02".repeat(32),
};
const FORMAT_5 = "../../store/fixtures/format-5";
const NEXT = { epoch: 1, replica: 0, instances: 2 };
const backend = openBls(() => undefined);
const cryptography = { ...signerCryptographyOf(backend), close: async () => {} };
const failed = vi.fn();

let root: string;
/** A replica's folder, with `data` and `signer`. */
let home: string;
let opened: StopList[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "destiny-embedded-"));
  home = join(root, "home");
  opened = [];
  failed.mockClear();
  createSignerDirectory(join(home, "signer"), KEY);
});
afterEach(async () => {
  for (const parts of opened) await parts.stop();
  rmSync(root, { recursive: true });
});
afterAll(() => backend.close());

/** Opens a replica's folder as `openDisk` does. */
async function open(place = home, more: Partial<EmbeddedSubsystemOptions> = {}) {
  const parts = new StopList();
  opened.push(parts);
  try {
    const folder = new EmbeddedFolder(join(place, "signer"));
    parts.onStop(() => folder.close());
    const { preamble, replica } = folder.key;
    const dataDirectory = join(place, "data");
    const store = await Store.open({
      dir: dataDirectory,
      cluster: preamble.cluster,
      replica,
      historyBytesMax: 0,
      failed,
      keptKinds: STATE_KINDS,
      recall: async () => folder.remembered,
    });
    parts.onStop(() => store.close());
    const terms = { epoch: 0, hasCounters: true, remedy: "give up", check() {}, failed, ...more };
    const signer = await EmbeddedSubsystem.open({ folder, store, dataDirectory, cryptography, ...terms });
    const sign = async (seq: number, text: string, other: Partial<CertifyRequest> = {}): Promise<string> => {
      const [outcome] = await signer.certify([{ ...ask(seq, text), ...other }]);
      return outcome?.ok ? "signed" : `${outcome?.refusal}`;
    };
    const enter = (): Promise<void> => store.beginEpoch(NEXT.epoch).then(() => signer.advance(NEXT));
    return { folder, store, signer, sign, enter, stop: () => parts.stop() };
  } catch (error) {
    await parts.stop();
    throw error;
  }
}

function ask(seq: number, text: string): CertifyRequest {
  const value = { view: 0, seq };
  const message = Buffer.from(text);
  return { kind: "independent", instance: 1, counter: Counter.Order, value, message };
}

/** A copy of a folder. Taken while the replica runs, the copy is what a kill leaves. */
function copyOf(place = home): string {
  const copy = mkdtempSync(join(root, "copy-"));
  cpSync(place, copy, { recursive: true });
  return copy;
}

/** Deletes one part of a folder, and puts the same part of `from` in its place. */
function replace(place: string, part: "data" | "signer", from?: string): string {
  rmSync(join(place, part), { recursive: true, force: true });
  if (from !== undefined) cpSync(join(from, part), join(place, part), { recursive: true });
  return place;
}

/** Makes a folder look as it does after the machine has booted again. */
function rebooted(place: string): string {
  const path = join(place, "signer/state.json");
  writeFileSync(path, readFileSync(path, "utf8").replace(/"boot":"[^"]+"/, '"boot":"an earlier one"'));
  return place;
}

/** Copies of a folder from before each call with which `work` syncs or renames on this thread. */
async function crashesDuring(place: string, work: () => Promise<unknown>): Promise<string[]> {
  const copies: string[] = [];
  const spies = (["renameSync", "fsyncSync", "fdatasyncSync"] as const).map((name) => {
    const real = fs[name] as (...args: unknown[]) => void;
    return vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
      copies.push(copyOf(place));
      real(...args);
    });
  });
  syncBuiltinESMExports();
  await work().finally(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  return copies;
}

/** Starts the replica of a folder, asks for another message at a value, and stops. */
async function signAgain(
  place: string,
  seq: number,
  more: Partial<EmbeddedSubsystemOptions> = {},
): Promise<string> {
  const { sign, stop } = await open(place, more);
  return sign(seq, "another").finally(stop);
}

test("a certificate leaves only when the log has its counter and the earlier records, in one group", async () => {
  const { store, signer } = await open();
  const { groups } = store.statistics();
  store.append({ instance: 1, kind: 1, seq: 1 }, Uint8Array.of(1));
  const certified = await signer.certify([ask(1, "a")]);
  const killed = copyOf();
  expect(store.statistics().groups).toBe(groups + 1);
  const again = await open(killed);
  expect([...again.store.records()]).toHaveLength(1);
  expect(await again.sign(1, "b")).toBe("valueUsed");
  expect(await again.signer.certify([ask(1, "a")])).toEqual(certified);
});

test("the newest values of a counter are certified again after a restart, and older ones never", async () => {
  const { signer, stop } = await open();
  await signer.certify(Array.from({ length: HISTORY_SIZE + 10 }, (_, at) => ask(at + 1, "a")));
  await stop();
  const { sign } = await open();
  expect([await sign(10, "a"), await sign(11, "a")]).toEqual(["valueBehind", "signed"]);
  expect(await sign(HISTORY_SIZE + 10, "b")).toBe("valueUsed");
});

test("no certificate leaves once the guard cannot be written", async () => {
  const { folder, signer, sign } = await open();
  const answered = vi.fn();
  signer.certifyThen?.(ask(1, "a"), answered);
  vi.spyOn(folder, "note").mockImplementationOnce(() => {
    throw new Error("EIO");
  });
  await expect(sign(1, "a")).rejects.toThrow("signer cannot be written: EIO");
  await expect(sign(1, "a")).rejects.toThrow("signer cannot be written: EIO");
  expect(failed).toHaveBeenCalledOnce();
  expect(answered).not.toHaveBeenCalled();
});

test("a second process on the same signer is refused, also with other data, until the first has stopped", async () => {
  const { stop } = await open();
  expect(() => new EmbeddedFolder(join(home, "signer"))).toThrow(
    /The signer in .* is in use by another process/,
  );
  await stop();
  new EmbeddedFolder(join(home, "signer")).close();
});

describe("an old copy", () => {
  test("of the data is refused: after a kill, after a clean stop, and with a guard that is torn then", async () => {
    const { sign, stop } = await open();
    await sign(1, "a");
    const old = copyOf();
    await sign(2, "a");
    await expect(open(replace(copyOf(), "data", old))).rejects.toThrow("is an old copy");
    await stop();
    await expect(open(replace(home, "data", old))).rejects.toThrow("is an old copy");
    writeFileSync(join(home, "signer/counters"), "torn");
    await expect(open()).rejects.toThrow("is an old copy");
  });

  test("of the signer takes the counters from the log, also one from before its first start", async () => {
    const unused = copyOf();
    const { sign, stop } = await open();
    await sign(1, "a");
    const old = copyOf();
    await sign(2, "a");
    await stop();
    for (const from of [unused, old])
      expect(await signAgain(replace(home, "signer", from), 2)).toBe("valueUsed");
  });

  test("of the signer from an earlier epoch leaves the counters of this epoch as they are", async () => {
    await serveAsChild(ask(1, "a"), ask(2, "a"));
    const old = copyOf();
    const first = await open();
    await first.enter();
    await first.sign(5, "a");
    await first.stop();
    const { signer, sign } = await open(replace(home, "signer", old));
    await expect(sign(3, "b")).rejects.toThrow("does not have the counters of epoch 0");
    await signer.advance(NEXT);
    expect(await sign(5, "b")).toBe("valueUsed");
  });

  test("of a replaced signer does not trust the log, in which its successor has written", async () => {
    const first = await open();
    await first.sign(5, "a");
    await first.stop();
    const replaced = copyOf();
    createSignerDirectory(join(replace(home, "signer"), "signer"), { ...KEY, bootEpoch: 8 });
    recordLastSigner(join(home, "data"), 8);
    expect(await signAgain(home, 1)).toBe("signed");
    expect(await signAgain(replace(home, "signer", replaced), 5)).toBe("valueUsed");
  });
});

test.each([
  ["counters", undefined, "counters is missing"],
  ["state.json", undefined, "state.json is missing"],
  ["state.json", "{", "state.json is damaged"],
  ["state.json", '{"owner":"00","run":1,"position":0,"minimumEpoch":0}', "state.json belongs to other keys"],
])("a signer whose file %s has the content %s is refused", async (name, content, message) => {
  await (await open()).stop();
  if (content === undefined) rmSync(join(home, "signer", name));
  else writeFileSync(join(home, "signer", name), content);
  await expect(open()).rejects.toThrow(message);
});

test("a counter that only the guard has, without its record, has not moved", async () => {
  const { folder, store, sign } = await open();
  const mark = { run: store.run, position: store.durablePosition };
  const killed = copyOf();
  const noted = vi.spyOn(folder, "note");
  await sign(1, "a");
  // What is noted after a group, if a request came while that group was being synced.
  folder.note({ ...mark, entries: noted.mock.calls[0]?.[0].entries ?? [] });
  expect(await signAgain(replace(killed, "signer", home), 1)).toBe("signed");
});

describe("lost data,", () => {
  test("after a kill, or after a clean stop and a boot: the guard has the counters", async () => {
    const { sign, stop } = await open();
    await sign(1, "a");
    const killed = copyOf();
    await stop();
    for (const place of [killed, rebooted(home)]) {
      expect(await signAgain(replace(place, "data"), 1)).toBe("valueUsed");
      expect(await signAgain(place, 1)).toBe("valueUsed");
    }
  });

  test("after a loss of power: every start is refused until the data is back", async () => {
    await (await open()).sign(1, "a");
    const whole = rebooted(copyOf());
    const place = replace(copyOf(whole), "data");
    await expect(open(place)).rejects.toThrow(/has lost its newest counters.*or give up/);
    await expect(open(place)).rejects.toThrow("has lost its newest counters");
    expect(await signAgain(replace(place, "data", whole), 1)).toBe("valueUsed");
  });

  test("after a failed sync of the guard: the start is refused, also in the same boot", async () => {
    const { sign, stop } = await open();
    await sign(1, "a");
    const { ino } = fs.statSync(join(home, "signer/counters"));
    const sync = vi.spyOn(fs, "fdatasyncSync").mockImplementation((file) => {
      if (fs.fstatSync(file).ino === ino) throw new Error("EIO");
    });
    syncBuiltinESMExports();
    await stop().finally(() => {
      sync.mockRestore();
      syncBuiltinESMExports();
    });
    await expect(open(replace(home, "data"))).rejects.toThrow("has lost its newest counters");
  });

  test("with a damaged guard: the start is refused", async () => {
    await signAgain(home, 1);
    const path = join(home, "signer/counters");
    writeFileSync(path, readFileSync(path).fill(9, 40, 41));
    await expect(open(replace(home, "data"))).rejects.toThrow("has lost its newest counters");
  });

  test("after a loss of power: a protocol without counters starts", async () => {
    await open(home, { hasCounters: false });
    const { sign } = await open(replace(rebooted(copyOf()), "data"), { hasCounters: false });
    expect(await sign(0, "a", { kind: "trustedMac" })).toBe("signed");
  });

  test("after a loss of power: a signer whose epoch has ended starts, and never counts in that epoch", async () => {
    await (await open()).sign(1, "a");
    const place = replace(rebooted(copyOf()), "data");
    await (await open(place, { epoch: 1 })).stop();
    const { sign, enter } = await open(place);
    await expect(sign(1, "b")).rejects.toThrow("does not have the counters of epoch 0");
    await enter();
    expect(await sign(1, "b")).toBe("signed");
  });

  test("in a later epoch: the new log keeps the counters when it enters that epoch", async () => {
    const first = await open();
    await first.enter();
    await first.sign(1, "a");
    await first.stop();
    const second = await open(replace(home, "data"), { epoch: 1 });
    await second.enter();
    await second.stop();
    expect(await signAgain(home, 1, { epoch: 1 })).toBe("valueUsed");
  });

  test("and a new log from an interrupted start: the later counters hold", async () => {
    await signAgain(home, 1);
    const interrupted = replace(copyOf(), "data");
    await (await open(interrupted)).stop();
    const { sign, stop } = await open();
    await sign(2, "a").finally(stop);
    expect(await signAgain(replace(home, "data", interrupted), 2)).toBe("valueUsed");
  });
});

describe("an advance", () => {
  test("resets the counters, survives a restart, and refuses an earlier epoch", async () => {
    const { signer, sign, enter } = await open();
    await sign(1, "a");
    await enter();
    expect(signer.description).toMatchObject({ tier: "T0", replica: 0, preamble: { configuration: 1 } });
    expect(await sign(1, "b")).toBe("signed");
    const again = await open(copyOf());
    await again.enter();
    await expect(again.signer.advance({ ...NEXT, epoch: 0 })).rejects.toThrow(
      "only advances to a later epoch",
    );
    expect(await again.sign(1, "c")).toBe("valueUsed");
  });

  test("that is interrupted at any step leaves the old epoch's counters or the new epoch, also without data", async () => {
    const { sign, enter } = await open();
    await sign(1, "a");
    const answers = new Set<string>();
    for (const place of await crashesDuring(home, enter)) {
      for (const each of [replace(copyOf(place), "data"), place]) {
        const again = await open(each);
        const answer = await again.sign(1, "b").catch(() => "unavailable");
        answers.add(`${answer} in epoch ${again.signer.description.preamble.configuration}`);
        await again.stop();
      }
    }
    expect(answers).toContain("valueUsed in epoch 0");
    expect(answers).toContain("signed in epoch 1");
    expect(answers).not.toContain("signed in epoch 0");
  });
});

/** Runs the signer in `home` on its journal. */
async function serveAsChild(...requests: CertifyRequest[]): Promise<void> {
  const child = openSigner(join(home, "signer"), { cryptography, onFailure() {} });
  await child.certify(requests);
  await child.close();
}

describe("the journal of a child signer", () => {
  test("is taken from a child that still runs, which then releases nothing", async () => {
    const child = openSigner(join(home, "signer"), { cryptography, onFailure() {} });
    const certified = await child.certify([ask(1, "a")]);
    const { signer } = await open();
    await expect(child.certify([ask(2, "a")])).rejects.toThrow("cannot go on");
    expect(await signer.certify([ask(1, "a")])).toEqual(certified);
    await child.close();
  });

  test("is refused if it is an old copy", async () => {
    await serveAsChild(ask(1, "a"));
    const old = readFileSync(join(home, "signer/journal"));
    await serveAsChild(ask(2, "a"));
    writeFileSync(join(home, "signer/journal"), old);
    await expect(open()).rejects.toThrow("old copy");
    expect(existsSync(join(home, "data"))).toBe(false);
  });

  test("that 0.1.0 wrote is converted, with a crash at any step", async () => {
    const place = unpack("fixtures/journal", ["signer/journal", "signer/anchor", "signer/signer.json"]);
    const folder = new EmbeddedFolder(join(place, "signer"));
    const newest = folder.journal?.entries.findLast(({ kind }) => kind === "independent");
    folder.close();
    const { instance, counter, value } = newest ?? expect.unreachable("the sample has counters");
    const crashes = await crashesDuring(place, async () => (await open(place)).stop());
    expect(new Set(crashes.map((each) => existsSync(join(each, "signer/state.json")))).size).toBe(2);
    for (const each of [...crashes, place]) {
      expect(pastOfSigner(join(each, "signer"))).toBe("started");
      const { sign, stop } = await open(each);
      expect(await sign(0, "another", { instance, counter, value })).toBe("valueUsed");
      await stop();
      expect(readdirSync(join(each, "signer")).sort()).toEqual([
        "counters",
        "lock",
        "signer.json",
        "state.json",
      ]);
    }
  });
});

test("a store of format 5 opens whole, and its embedded signer has the counters, also without the store", async () => {
  const place = unpack(FORMAT_5, [
    "data/data.mdb",
    "data/nodes.dat",
    "data/log/000000000000000.log",
    "data/signer-epoch",
    "signer/signer.json",
    "signer/state.json",
    "signer/counters",
  ]);
  const alone = replace(copyOf(place), "data");
  const contents = JSON.parse(readFileSync(join(import.meta.dirname, FORMAT_5, "contents.json"), "utf8"));
  const { store, sign } = await open(place);
  expect(store.loadCheckpoint()?.seq).toBe(contents.checkpoint);
  expect(
    [...store.records()].filter(({ value }) => Buffer.from(value).includes("the last value")),
  ).not.toEqual([]);
  // Replica 0 is the primary of its D-instance, which has one slot for each put.
  for (const each of [sign, (await open(alone)).sign]) {
    expect(await each(contents.slots, "another", { instance: 0 })).toBe("valueUsed");
    expect(await each(contents.slots + 1, "another", { instance: 0 })).toBe("signed");
  }
});

/** Makes a replica's folder of a sample, whose larger files are compressed. */
function unpack(sample: string, paths: readonly string[]): string {
  const place = join(root, basename(sample));
  for (const path of paths) {
    const file = join(import.meta.dirname, sample, basename(path));
    const bytes = existsSync(file) ? readFileSync(file) : brotliDecompressSync(readFileSync(`${file}.br`));
    mkdirSync(dirname(join(place, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(place, path), bytes, { mode: 0o600 });
  }
  return place;
}
