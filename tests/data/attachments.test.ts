import { randomBytes } from "node:crypto";
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describeContent, type ObjectName } from "@destiny/client/attachments/object";
import type { TicketKey } from "@destiny/client/attachments/transfer-messages";
import { Transfers } from "@destiny/client/attachments/transfers";
import { TransferLinks } from "@destiny/client/links/transfer-links";
import { encodeAnnouncement } from "@destiny/core/wire/attachments";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { AttachmentFiles } from "@destiny/node/store/attachments/attachment-files";
import { readExportKey } from "@destiny/operator/export/administrator-key";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Attachment, type Connection, connect } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { filesWith } from "../support/files-with.ts";
import { until } from "../support/until.ts";
import files from "./files-service.ts";

const PROGRAM = join(import.meta.dirname, "files-service.ts");
const NAME = "Ada Quillfeather";
const CONTENT = randomBytes(700_000);
const ALL = [0, 1, 2];

let cluster: TestCluster;
let db: Connection;
let document: Attachment;
let contact: Attachment;
let note: Attachment;
/** The head of an upload that no command takes. */
let untaken: Buffer;

const beside = (name: string): string => join(cluster.local.directory, "..", name);
const run = (...args: string[]): Promise<string> => succeeds(...args, "--dir", cluster.local.directory);
const keyIn = (file: string) => openEd25519().keyFromSeed(readExportKey(join(cluster.local.directory, file)));
const nameOf = ({ attachment, size }: Attachment): ObjectName => ({
  id: toDigest(fromHex(attachment)),
  size,
});

function fileAt(id: number, { attachment }: Attachment, local = cluster.local): string {
  return join(local.replicaDirectory(id), "data/attachments", attachment.slice(0, 2), attachment);
}

function filesAt(id: number, local = cluster.local): AttachmentFiles {
  return new AttachmentFiles(join(local.replicaDirectory(id), "data"));
}

function untilWholeAt(id: number): Promise<void> {
  return until(`replica ${id} has the document`, () => readFileSync(fileAt(id, document)).includes(CONTENT));
}

function damage(path: string): void {
  const bytes = readFileSync(path);
  bytes.fill(0, 400_000, 400_016);
  writeFileSync(path, bytes);
}

function filesWithName(): string[] {
  return filesWith(NAME, beside(""));
}

function transfersOf(key: TicketKey): Transfers {
  const { description } = cluster.local;
  const links = new TransferLinks((id) => description.replicas[id]);
  onTestFinished(() => links.close());
  return new Transfers(description.cluster, key, links.exchange);
}

async function outcomeOf(transfer: AsyncIterable<unknown>): Promise<string> {
  try {
    for await (const _ of transfer);
    return "done";
  } catch (error) {
    return Object(error).fault;
  }
}

beforeAll(async () => {
  cluster = await TestCluster.start({
    replicas: 3,
    module: PROGRAM,
    service: { name: "files", version: "1" },
  });
  db = await connect(cluster.local.directory, { key: join(cluster.local.directory, "client.key") });
});

afterAll(async () => {
  await db?.close();
  await cluster?.close();
});

test("a command takes an upload, which reaches every replica and can be downloaded", async () => {
  [document, contact, note] = await Promise.all([db.upload(CONTENT), db.upload(NAME), db.upload("note")]);
  await files(db).keep(note);
  await files(db).keep(document);
  writeFileSync(beside("receipt.json"), JSON.stringify(await files(db).keep(contact).withReceipt()));
  expect(CONTENT.equals(await db.download(document).bytes())).toBe(true);
  await Promise.all(ALL.map(untilWholeAt));
  await until("three files have the name", () => filesWithName().length === 3);
  expect(await run("status", "--all")).toMatch(/^attachments +68\d(\.\d)? KiB/m);
});

test("destiny data lists an attachment whose reference was dropped, and its line erases it", async () => {
  const file = await db.upload("Olga Replaced");
  await files(db).keep(file);
  await files(db).drop(file.attachment);
  const listed = async () => JSON.parse(await run("data", "attachments", "--json")).rows;
  await expect.poll(listed, { timeout: 60_000 }).toMatchObject([file]);
  const [line = ""] = /^\{.*/m.exec(await run("data", "attachments")) ?? [];
  expect(await files(db).purge(JSON.parse(line))).toBe(true);
  await until("no file has the name", () => filesWith("Olga Replaced", beside("")).length === 0);
  expect(await listed()).toEqual([]);
});

test("a replica gives bytes only to allowed keys, and takes only the announced bytes from their uploader", async () => {
  const seed = randomBytes(32);
  const administrator = keyIn("admin.key");
  const other = openEd25519().keyFromSeed(seed);
  const forged = { publicKey: administrator.publicKey, sign: (bytes: Uint8Array) => other.sign(bytes) };
  const get = (key: TicketKey) => outcomeOf(transfersOf(key).get(0, nameOf(document)));
  expect(await Promise.all([administrator, other, forged].map(get))).toEqual([
    "done",
    "forbidden",
    "forbidden",
  ]);

  const head = await describeContent([Buffer.from("true")]);
  const put = (key: TicketKey, text: string) =>
    outcomeOf(transfersOf(key).put(0, { ...head, read: async () => Buffer.from(text) }));
  expect(await put(other, "true")).toBe("unknown");
  const client = await cluster.client({ seed });
  await client.submit(encodeAnnouncement({ ...head, type: "text/plain" }));
  await expect.poll(() => put(other, "fake"), { timeout: 60_000 }).toBe("invalid");
  expect(await put(administrator, "true")).toBe("forbidden");
  expect(await put(other, "true")).toBe("done");
  untaken = Buffer.from(head.head);
  await until("the others have fetched it", () => ALL.every((id) => filesAt(id).has(head.id)));
});

test.each(["signal", "close"])("an upload that is given up by %s is removed", async (way) => {
  const own = await connect(cluster.local.directory, { key: join(cluster.local.directory, "client.key") });
  onTestFinished(() => own.close());
  const button = new AbortController();
  const giveUp = () => (way === "signal" ? button.abort() : void own.close());
  const text = `given up by ${way}`;
  const upload = own.upload(text.repeat(50_000), {
    signal: button.signal,
    onProgress: ({ bytes }) => bytes > 0 && giveUp(),
  });
  await expect(upload).rejects.toThrow(way === "signal" ? /abort/i : /closed/);
  await until("the table has dropped it", async () => (await cluster.status(0)).attachments?.count === 4);
  await until("no file has the bytes", () => filesWith(text, beside("")).length === 0);
});

test("an export passes by a damaged and a missing file, which their replicas then fetch again", async () => {
  damage(fileAt(0, document));
  rmSync(fileAt(1, document));
  await run("export", "--replica", "0", "--out", beside("backup"));
  expect(readFileSync(beside("backup")).includes(CONTENT)).toBe(true);
  // The export may have begun at another replica.
  for (const id of [0, 1]) await outcomeOf(transfersOf(keyIn("admin.key")).get(id, nameOf(document)));
  await Promise.all(ALL.map(untilWholeAt));
  expect((await cluster.status(0)).attachments).toMatchObject({ count: 4, damaged: 1 });

  damage(beside("backup"));
  const { stderr } = await destiny("verify", beside("backup"), "--dir", cluster.local.directory);
  expect(stderr).toContain(`the attachment ${document.attachment} does not match its digest`);
  rmSync(beside("backup"));
});

test("an erasure leaves the bytes in no file, also of a replica that was away, and the audit and a receipt hold", async () => {
  await cluster.local.kill(2);
  await files(db).erase(contact.attachment);
  const pack = join(cluster.local.replicaDirectory(2), "data/attachments/packs/pack");
  await until("only the absent replica has the name", () => filesWithName().join() === pack);
  await expect(db.download(contact).text()).rejects.toMatchObject({ code: "NO_ATTACHMENT" });
  await cluster.local.startReplica(2);
  expect(await run("export", "--out", beside("backup"))).toMatch(/^attachments +2, of [^;]+$/m);
  expect(readFileSync(beside("backup")).includes(untaken)).toBe(false);
  await followAndAudit(cluster.local.directory, "--program", PROGRAM);
  await run("verify", beside("receipt.json"));
  await until("no file has the name", () => filesWithName().length === 0);
});

test("a new member fetches the attachments, but not the erased one", async () => {
  await cluster.local.replace(2);
  await untilWholeAt(2);
  await until("it has the note", () => filesAt(2).has(nameOf(note).id));
  expect(filesAt(2).lists(nameOf(contact).id)).toBe(false);
});

test("after the loss of an attachment, an export fails, and neither deletes nor replaces a whole one", async () => {
  const folder = beside("daily");
  mkdirSync(folder);
  const whole = join(folder, "1.export");
  copyFileSync(beside("backup"), whole);
  const bytes = readFileSync(fileAt(0, document));
  for (const id of ALL) rmSync(fileAt(id, document));
  const exportTo = (...args: string[]) =>
    destiny("export", "--dir", cluster.local.directory, "--out", ...args);

  for (const ran of [await exportTo(join(folder, "2.export"), "--keep", "1"), await exportTo(whole)])
    expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining("it lacks 1 lost attachment") });

  expect(readdirSync(folder).sort()).toEqual(["1.export", "1.export.incomplete", "2.export.incomplete"]);
  expect(readFileSync(whole).includes(CONTENT)).toBe(true);
  for (const id of ALL) writeFileSync(fileAt(id, document), bytes);
  rmSync(folder, { recursive: true });
});

test("the export of a stopped replica has its attachments, and says which it lacks", async () => {
  await cluster.local.stop();
  damage(fileAt(0, document));
  const stopped = ["--config", cluster.local.replicaDirectory(0), "--program", PROGRAM];
  const { code, stderr } = await destiny("export", ...stopped, "--out", beside("rescue"));
  expect(code).toBe(1);
  expect(stderr).toMatch(
    new RegExp(`lacks the attachment ${document.attachment}: its file in .* is damaged`),
  );
  expect(await run("verify", beside("rescue"))).toMatch(/an incomplete export.*1, of 4 bytes; LACKS 1 more/s);
});

test("a restored cluster has the attachments at every replica, and erases them", async () => {
  const directory = beside("restored");
  await succeeds(
    "init",
    "--from",
    beside("backup"),
    "--program",
    PROGRAM,
    "--cluster",
    cluster.local.directory,
    "--dir",
    directory,
  );
  const local = new LocalCluster(directory, { service: PROGRAM });
  onTestFinished(() => local.stop());
  for (const id of ALL) expect(readFileSync(fileAt(id, document, local)).includes(CONTENT)).toBe(true);
  // The note is lost, and an operator brings it back from a folder of the old cluster.
  for (const id of ALL) rmSync(join(local.replicaDirectory(id), "data/attachments/packs/pack"));
  const found = join(local.replicaDirectory(0), "data/found/attachments");
  cpSync(join(cluster.local.replicaDirectory(1), "data/attachments"), found, { recursive: true });
  await local.start();
  const restored = await connect(directory, { key: join(cluster.local.directory, "client.key") });
  onTestFinished(() => restored.close());
  expect(CONTENT.equals(await restored.download(document).bytes())).toBe(true);
  await until("all have the note", () => ALL.every((id) => filesAt(id, local).has(nameOf(note).id)));
  expect((await local.status(0)).attachments).toMatchObject({ count: 2, lost: 0 });
  await files(restored).erase(document.attachment);
  await until("the files are gone", () => !ALL.some((id) => existsSync(fileAt(id, document, local))));
});
