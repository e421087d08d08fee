import { randomBytes } from "node:crypto";
import fs, {
  mkdirSync,
  mkdtempSync,
  promises,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeContent } from "@destiny/client/attachments/object";
import { toHex } from "@destiny/core/wire/hex";
import { CachedFile } from "@destiny/testkit/node/cached-file";
import { expect, onTestFinished, test, vi } from "vitest";
import { AttachmentFiles } from "./attachment-files.ts";

function open() {
  const dir = mkdtempSync(join(tmpdir(), "destiny-packs-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const start = () => new AttachmentFiles(dir);
  const paths = () =>
    readdirSync(dir, { recursive: true, encoding: "utf8" })
      .map((name) => join(dir, name))
      .filter((path) => statSync(path).isFile());
  const allBytes = () => Buffer.concat(paths().map((path) => readFileSync(path)));
  return { dir, start, paths, allBytes, root: join(dir, "attachments/packs/pack") };
}

async function put(files: AttachmentFiles, size: number) {
  const content = randomBytes(size);
  const object = await describeContent([content]);
  await files.write(object.id, [object.head, content]);
  return { ...object, head: Buffer.from(object.head), content };
}

function putMany(files: AttachmentFiles, count: number, size: number) {
  return Promise.all(Array.from({ length: count }, () => put(files, size)));
}

/** Every state of a file in which each of the changed sectors is either old or new. */
function tornStates(before: Buffer, after: Buffer): Buffer[] {
  const old = Buffer.concat([before], after.length);
  let states = [old];
  for (let at = 0; at < after.length; at += 512) {
    const sector = after.subarray(at, at + 512);
    if (sector.equals(old.subarray(at, at + 512))) continue;
    states = states.flatMap((state) => [state, Buffer.from(state).fill(sector, at, at + sector.length)]);
  }
  return states;
}

/** Until it is overwritten as a whole, this block of a file fails every read and every other write. */
function spoilBlock(path: string, start: number): void {
  const end = start + 4_096;
  const { ino } = statSync(path);
  const openFile = promises.open;
  const { readSync } = fs;
  let isSpoilt = true;
  const touch = (file: number, position: number, length: number, isWrite = false): void => {
    if (!isSpoilt || fs.fstatSync(file).ino !== ino || position >= end || position + length <= start) return;
    isSpoilt = !(isWrite && position <= start && position + length >= end);
    if (isSpoilt) throw Object.assign(new Error("EIO"), { code: "EIO" });
  };
  vi.spyOn(fs, "readSync").mockImplementation((...all: unknown[]) => {
    const [file, bytes, offset, wanted, position] = all as [number, Buffer, number, number, number];
    // As on Linux, a read that begins before the block gives the bytes up to it.
    const length = isSpoilt && position < start ? Math.min(wanted, start - position) : wanted;
    touch(file, position, length);
    return readSync(file, bytes, offset, length, position);
  });
  vi.spyOn(promises, "open").mockImplementation(async (...given) => {
    const file = await openFile(...given);
    const { write } = file;
    file.write = async (...all: unknown[]) => {
      touch(file.fd, all[3] as number, all[2] as number, true);
      return Reflect.apply(write, file, all);
    };
    return file;
  });
  applyMocks();
}

function applyMocks(): void {
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
}

test("small objects share files, leave no byte at their removal, and give their room to others", async () => {
  const { start, paths, allBytes } = open();
  const all = [...(await putMany(start(), 520, 30)), ...(await putMany(start(), 40, 16_000))];
  expect(paths().length).toBeLessThan(12);
  const files = start();
  const gone = all.filter((_, index) => index % 7 === 0);
  await files.remove(gone.map(({ id }) => id));
  const left = allBytes();
  for (const each of all) {
    const found = [left.includes(each.head), left.includes(each.content), await files.hasDurably(each.id)];
    expect(found).toEqual(Array(3).fill(!gone.includes(each)));
  }
  const added = await put(files, 30);
  expect(allBytes().length).toBe(left.length);
  await files.remove([...all, added].map(({ id }) => id));
  expect(paths()).toEqual([]);
});

test("a full pack takes objects again after a removal", async () => {
  const { start, root } = open();
  const files = start();
  const first = await put(files, 16_000);
  await putMany(files, 15, 16_000);
  await files.remove([first.id]);
  const { content } = await put(files, 16_000);
  expect(readFileSync(root).includes(content)).toBe(true);
});

test.each([0, 1, 16_320, 16_321, 70_000])("an object of %i bytes is read in pieces", async (size) => {
  const { start, paths, root } = open();
  const object = await put(start(), size);
  expect(paths().map((path) => path === root)).toEqual([size <= 16_320]);
  expect(await start().read(object.id, 0, 1)).toEqual(new Uint8Array(object.head));
  expect(await start().read(object.id, 3, 1)).toBeNull();
  expect(await start().isIntact(object)).toBe(true);
});

test("a torn write or removal harms no other object, and the next removal leaves none of its bytes", async () => {
  const { start, root } = open();
  // The twelfth entry lies in two sectors.
  const others = await putMany(start(), 11, 30);
  const without = readFileSync(root);
  const object = await put(start(), 700);
  const whole = readFileSync(root);
  await start().remove([object.id]);
  const removed = readFileSync(root);
  expect(removed).toEqual(Buffer.concat([without], whole.length));
  for (const state of [...tornStates(without, whole), ...tornStates(whole, removed)]) {
    writeFileSync(root, state);
    const files = start();
    expect(await files.hasDurably(object.id)).toBe(state.equals(whole));
    expect(others.every(({ id }) => files.has(id))).toBe(true);
    await files.remove([object.id]);
    expect(readFileSync(root).equals(removed)).toBe(true);
  }
});

test("a damaged object is replaced, and a lost pack hides no other", async () => {
  const { start, root, allBytes } = open();
  const files = start();
  const object = await put(files, 30);
  writeFileSync(root, readFileSync(root).subarray(0, -16));
  expect([await files.isIntact(object), files.lists(object.id)]).toEqual([false, true]);
  await files.write(object.id, [object.head, object.content]);
  expect(await files.isIntact(object)).toBe(true);
  await files.remove([object.id]);
  expect(allBytes().length).toBe(0);

  const all = await putMany(files, 20, 16_000);
  rmSync(root);
  const restarted = start();
  expect(all.filter(({ id }) => restarted.has(id)).length).toBe(6);
});

test("an object whose entry is damaged while the replica runs is removed too", async () => {
  const { start, root, allBytes } = open();
  const files = start();
  const object = await put(files, 30);
  await put(files, 30);
  await files.remove([(await put(files, 30)).id]);
  writeFileSync(root, readFileSync(root).fill(0, 0, 8));
  await files.remove([object.id]);
  expect(allBytes().includes(object.content)).toBe(false);
});

test("an unreadable block of a pack prevents neither an erasure nor the repair of its objects", async () => {
  const { start, root, allBytes } = open();
  const files = start();
  const kept = await put(files, 30);
  const erased = await put(files, 3_000);
  const damaged = await put(files, 30);
  spoilBlock(root, 24_576);
  const repair = () => files.write(damaged.id, [damaged.head, damaged.content]);
  await expect(repair()).rejects.toThrow("EIO");
  await repair();
  await files.remove([erased.id]);
  expect([kept, erased, damaged].map(({ id }) => files.has(id))).toEqual([true, false, true]);
  for (const at of [0, 2_980]) expect(allBytes().includes(erased.content.subarray(at, at + 20))).toBe(false);
});

test("a pack is synced after each change, and its folder when its name may be new", async () => {
  const { start, root } = open();
  const synced: string[] = [];
  const openFile = promises.open;
  vi.spyOn(promises, "open").mockImplementation(async (...given) => {
    const note = async () => void synced.push(given[0] === root ? "pack" : "folder");
    return Object.assign(await openFile(...given), { sync: note, datasync: note });
  });
  applyMocks();
  const syncsOf = async (change: Promise<unknown>) => change.then(() => synced.splice(0).join());
  const files = start();
  const first = await put(files, 30);
  expect(synced.splice(0).join()).toBe("pack,folder");
  const second = await put(files, 30);
  expect(await syncsOf(files.hasDurably(second.id))).toBe("pack");
  expect(await syncsOf(start().hasDurably(second.id))).toBe("pack,folder");
  expect(await syncsOf(files.remove([first.id]))).toBe("pack");
  expect(await syncsOf(files.remove([second.id]))).toBe("folder");
});

test("a small object in a file of its own stays in use", async () => {
  const { dir, start, paths } = open();
  const content = randomBytes(30);
  const object = await describeContent([content]);
  const name = toHex(object.id);
  const folder = join(dir, "attachments", name.slice(0, 2));
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, name), Buffer.concat([object.head, content]));
  expect(await start().isIntact(object)).toBe(true);
  await start().remove([object.id]);
  expect(paths()).toEqual([]);
});

test("a disk that fills ends a write under way, and no record of progress stops the replica", async () => {
  const { dir, paths } = open();
  let writes = 0;
  const files = new AttachmentFiles(dir, { hasRoom: () => ++writes < 2 });
  await expect(put(files, 30)).rejects.toThrow("only its reserve");
  vi.spyOn(promises, "open").mockRejectedValue({ code: "ENOSPC" });
  applyMocks();
  await files.saveProgress({ done: 1, reached: 2, checked: 0 });
  expect(paths()).toEqual([]);
});

test("the bytes of an interrupted write are removed before their room is given to another object", async () => {
  const { start, root, allBytes } = open();
  await put(start(), 30);
  const remains = randomBytes(2_000);
  fs.appendFileSync(root, remains);

  await put(start(), 30);

  expect(allBytes().includes(remains.subarray(1_000))).toBe(false);
});

test.each([
  ["a repeated write", false, false],
  ["a repeated write after a restart", true, false],
  ["a question", false, true],
  ["a question after a restart", true, true],
])("an object whose sync has failed is on the disk after %s", async (_, restarts, onlyAsks) => {
  const { start, root } = open();
  using pack = await CachedFile.at(root);
  const files = start();
  await put(files, 30);
  const content = randomBytes(9_000);
  const { id, head } = await describeContent([content]);
  pack.failsNextSync = true;
  await expect(files.write(id, [head, content])).rejects.toThrow("EIO");

  const next = restarts ? start() : files;
  if (onlyAsks) expect(await next.hasDurably(id)).toBe(true);
  else await next.write(id, [head, content]);

  expect(pack.disk.includes(content)).toBe(true);
  expect(pack.disk.equals(readFileSync(root))).toBe(true);
});

test.each([false, true])(
  "a repeated erasure clears the disk after a failed sync, also if it is full (restart: %s)",
  async (restarts) => {
    const { start, root } = open();
    using pack = await CachedFile.at(root);
    const files = start();
    const kept = await put(files, 30);
    const erased = await put(files, 9_000);
    pack.isDiskFull = true;
    pack.failsNextSync = true;
    await expect(files.remove([erased.id])).rejects.toThrow("EIO");

    await (restarts ? start() : files).remove([erased.id]);

    expect(pack.disk.includes(erased.content.subarray(4_000, 4_020))).toBe(false);
    expect(pack.disk.includes(kept.content)).toBe(true);
    expect(pack.disk.equals(readFileSync(root))).toBe(true);
  },
);

/** Makes the next sync of a folder fail. */
function failFolderSync(): void {
  const openFile = promises.open;
  const sync = vi.fn(async () => undefined).mockRejectedValueOnce(new Error("EIO"));
  vi.spyOn(promises, "open").mockImplementation(async (...given) => {
    const file = await openFile(...given);
    return (await file.stat()).isDirectory() ? Object.assign(file, { sync }) : file;
  });
  applyMocks();
}

test("a deleted pack does not count as erased while the sync of its folder has failed", async () => {
  const { start } = open();
  const files = start();
  const { id } = await put(files, 30);
  failFolderSync();
  await expect(files.remove([id])).rejects.toThrow("EIO");
  await expect(files.remove([id])).rejects.toThrow("EIO");
});

test("a file does not count as durable while the sync of its name has failed", async () => {
  const { start } = open();
  const files = start();
  const { id, head, content } = await put(files, 20_000);
  expect(await files.hasDurably(id)).toBe(true);
  await files.remove([id]);
  failFolderSync();
  await expect(files.write(id, [head, content])).rejects.toThrow("EIO");
  await expect(files.hasDurably(id)).rejects.toThrow("EIO");
});
