import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CHUNK_BYTES, describeContent } from "@destiny/client/attachments/object";
import { expect, onTestFinished, test } from "vitest";
import { AttachmentFiles } from "../../store/attachments/attachment-files.ts";
import { Uploads } from "./uploads.ts";

async function open(size: number, hasRoom = true) {
  const dir = mkdtempSync(join(tmpdir(), "destiny-uploads-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const files = new AttachmentFiles(dir);
  const content = randomBytes(size);
  const object = await describeContent([content]);
  const uploads = new Uploads({
    files,
    hasRoomFor: () => hasRoom,
    onFailure: () => undefined,
    store: (_, draft) => draft.commit().then(() => true),
  });
  const piece = (number: number) =>
    number === 0 ? object.head : content.subarray((number - 1) * CHUNK_BYTES, number * CHUNK_BYTES);
  const put = async (first: number, bytes = piece(first)) =>
    uploads.put({ ...object, owner: object.id }, { first, bytes });
  const fileCount = () =>
    readdirSync(dir, { recursive: true, withFileTypes: true }).filter((each) => each.isFile()).length;
  return { uploads, dir, files, object, content, piece, put, fileCount };
}

test("pieces may come in any order and twice, but not before the head and not false", async () => {
  const { files, object, piece, put } = await open(2 * CHUNK_BYTES + 1);
  expect(await Promise.all([1, 0, 3, 3, 1].map((each) => put(each)))).toEqual([
    "missing",
    "ok",
    "ok",
    "ok",
    "ok",
  ]);
  expect([await put(2, piece(1)), files.has(object.id)]).toEqual(["invalid", false]);
  expect(await Promise.all([put(2), put(2)])).toEqual(["complete", "complete"]);
  expect(await files.isIntact(object)).toBe(true);
});

test.each([0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1])(
  "a file of %i bytes is read without its size",
  async (size) => {
    const { files, object, content } = await open(size);
    await files.write(object.id, [object.head, content]);
    expect(await files.read(object.id, 0, 1)).toEqual(new Uint8Array(object.head));
    expect(await files.read(object.id, 3, 1)).toBeNull();
  },
);

test("a removal also takes an unfinished upload and a damaged copy, and a later piece writes nothing", async () => {
  const { files, object, content, put, fileCount } = await open(CHUNK_BYTES + 1);
  await files.write(object.id, [content]);
  await files.setAside(object.id);
  await put(0);
  await put(1);
  expect(fileCount()).toBe(2);
  await files.remove([object.id]);
  await expect(put(2)).rejects.toThrow("discarded");
  expect(fileCount()).toBe(0);
});

test("a start deletes unfinished uploads, and distrusts a changed record of progress", async () => {
  const { dir, files, put, fileCount } = await open(CHUNK_BYTES + 1);
  await put(0);
  await put(1);
  expect(fileCount()).toBe(1);
  new AttachmentFiles(dir).removeLeftDrafts();
  expect(fileCount()).toBe(0);
  await files.saveProgress({ done: 1, reached: 2, checked: 0 });
  expect(files.loadProgress()).toEqual({ done: 1, reached: 2, checked: 0 });
  const path = join(dir, "attachments/progress.json");
  writeFileSync(path, readFileSync(path, "utf8").replace("1", "9"));
  expect(files.loadProgress()).toBeUndefined();
});

test("a full disk takes no upload", async () => {
  expect(await (await open(1, false)).put(0)).toBe("full");
});

test("an upload knows where it continues", async () => {
  const { uploads, object, put } = await open(3 * CHUNK_BYTES);
  for (const piece of [0, 1, 3]) await put(piece);
  expect(uploads.firstLacking(object.id)).toBe(2);
});

test("four owners leave places for a fifth", async () => {
  const draft = { write: async () => undefined, discard: async () => undefined };
  const files = { has: () => false, draft: () => draft };
  const uploads = new Uploads({ files, hasRoomFor: () => true } as never);
  const begin = async (owner: string) => {
    const object = await describeContent([Uint8Array.of(1)]);
    onTestFinished(() => uploads.drop(object.id));
    return uploads.put({ ...object, owner }, { first: 0, bytes: object.head });
  };
  const places = [0, 0, 0, 0, 0];
  for (const owner of places.keys())
    while ((await begin(`${owner}`)) === "ok") places[owner] = (places[owner] ?? 0) + 1;
  expect(places).toEqual([512, 256, 128, 64, 32]);
});
