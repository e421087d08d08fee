import { mkdtempSync, openAsBlob, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { attachment, command, defineService } from "../index.ts";
import { attachmentsOf, testService } from "../testing.ts";

const service = defineService({
  name: "papers",
  collections: {},
  attachments: { mayDownload: () => true },
  commands: { add: command(attachment(), () => undefined) },
});

const uploader = () => attachmentsOf(testService(service).client("ann"));

function sparseFile(size: number): string {
  const folder = mkdtempSync(join(tmpdir(), "source-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "file"), "start");
  truncateSync(join(folder, "file"), size);
  return join(folder, "file");
}

test.each([0, 5_000])("a file of 4 GiB and %i bytes is refused as too large", async (more) => {
  await expect(uploader().upload(await openAsBlob(sparseFile(2 ** 32 + more)))).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    message: expect.stringMatching(/may have/),
  });
});

test.each([10, 2_000])("a file of 1,000 bytes that has changed to %i is refused", async (size) => {
  const path = sparseFile(1_000);
  const blob = await openAsBlob(path);
  truncateSync(path, size);
  await expect(uploader().upload(blob)).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
});

test("a Blob that gives fewer bytes than it states is refused", async () => {
  const blob = Object.defineProperty(new Blob(["start"]), "size", { value: 9 });
  await expect(uploader().upload(blob)).rejects.toThrow("shorter than stated");
});

test("a stream that was read before is not uploaded as empty", async () => {
  const ann = uploader();
  async function* generate(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.of(1);
  }
  for (const source of [generate(), Readable.from(generate())]) {
    expect(await ann.upload(source)).toMatchObject({ size: 1 });
    await expect(ann.upload(source)).rejects.toThrow("already read");
  }
  const ended = Readable.from(generate());
  await ended.toArray();
  await expect(ann.upload(ended)).rejects.toThrow("already read");
});
