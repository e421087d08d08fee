import {
  appendFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { TreeForm } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { createExecutionState } from "@destiny/core/replica/execution/execution-state";
import type { Service } from "@destiny/core/service/interface/service";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { statementOf } from "@destiny/core/wire/claim";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { toDigest } from "@destiny/core/wire/reader";
import { requestStatement } from "@destiny/core/wire/statement";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme } from "@destiny/crypto/certificates/keys";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { loadReplicaConfiguration, openReplyShares } from "@destiny/node/configuration/replica-configuration";
import { clusterOf, type Genesis, identityOf, preambleOf } from "@destiny/node/genesis/genesis";
import { HistorySource } from "@destiny/node/host/history/history-source";
import { decodeSpan, encodeRequest, START } from "@destiny/node/host/history/questions";
import { Recorder } from "@destiny/node/host/history/recorder";
import { encodeRecord } from "@destiny/node/host/history/records";
import { checksumsOf } from "@destiny/node/host/replay/replay-check";
import { executionOptionsOf } from "@destiny/node/host/setup/from-genesis";
import { AuditLog } from "@destiny/node/store/audit/audit-log";
import { commandOf, Ledger } from "@destiny/testkit/cluster";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { auditHistory } from "./audit.ts";
import type { AuditReport } from "./audit-report.ts";
import { type Finding, FindingError } from "./finding.ts";
import { encodePage, type Page } from "./page-files.ts";
import { PageReader } from "./page-reader.ts";
import { PageWriter } from "./page-writer.ts";

const SLOTS = 7;
const FILE_BYTES = 1_500;
const KEY = openEd25519().keyFromSeed(new Uint8Array(32).fill(1));
const parent = mkdtempSync(join(tmpdir(), "audit-"));
const original = join(parent, "original");
const dir = join(parent, "copy");
const pages: Page[] = [];
let genesis: Genesis;
let files: string[];

/**
 * Executes seven slots as a replica does. The request of slot 5 has a false signature, and there are
 * checkpoints after 3 and 6.
 */
function record(log: AuditLog): void {
  const recorder = new Recorder(log);
  const state = createExecutionState({
    ...executionOptionsOf(genesis),
    self: 0,
    replies: "proven",
    service: new Ledger(),
    isPartitioned: () => false,
    push: () => undefined,
    onResults: (_, executed) => recorder.onResults(checksumsOf(executed)),
  });
  const form = new TreeForm(new HotNodes(digestOf, new MemoryNodes()), state);
  for (let seq = 1; seq <= SLOTS; seq += 1) {
    const operations = [`a${seq}`, `b${seq}`].map(commandOf);
    const request = Request.create(
      { client: toDigest(KEY.publicKey), timestamp: seq, operations },
      digestOf,
      (digest) => KEY.sign(seq === 5 ? Uint8Array.of(0) : requestStatement(preambleOf(genesis), digest)),
    );
    request.valid = seq !== 5;
    const delivery = { seq, entry: 0, coordinator: 0, value: encodeBatch([request], digestOf) };
    recorder.onExecuted(delivery, state.executor.execute(delivery)?.root ?? null);
    if (seq % 3 > 0) continue;
    recorder.onCheckpoint(seq, Uint8Array.of(seq));
    recorder.onRoot(
      seq,
      present(form.take(Uint8Array.of(seq)).advance(Number.POSITIVE_INFINITY), "a root").root,
    );
  }
  recorder.onFinished(SLOTS);
}

beforeAll(async () => {
  const cluster = await makeCluster({ schemes: { commits: "list", replies: "list" } });
  genesis = cluster.genesis;
  const log = new AuditLog({ dir: parent, bytesMax: 1e6, restored: 0, stored() {}, failed() {} });
  record(log);
  const first = encodeRecord({
    type: "genesis",
    seq: 0,
    isPartitioned: false,
    identity: identityOf(genesis),
  });
  const source = new HistorySource({
    log,
    genesis: () => Buffer.concat(first),
    allows: () => true,
    pageBytesMax: 450,
  });
  const backend = openBls(() => undefined);
  const scheme = await openScheme(backend, new CheckQueue(backend), genesis.schemes.replies);
  const signers = cluster.replicaDirectories.map((each) =>
    openReplyShares(loadReplicaConfiguration(each), backend),
  );
  const writer = await PageWriter.open(original, async () => true, FILE_BYTES);
  for (let question = source.resolve(encodeRequest(START)); question !== null;) {
    const answer = source.answer(question) as Uint8Array;
    const claim = {
      type: "read",
      subject: subjectOf(ReadTopic.History, question, digestOf),
      answer: digestOf(answer),
    } as const;
    const statement = statementOf(claim, preambleOf(genesis), digestOf);
    const shares = signers.map((each, signer) => ({ signer, share: each.signSync(statement) }));
    const { certificate } = await scheme.combine(statement, shares);
    pages.push({ ...decodeSpan(question), answer, certificate: present(certificate, "a certificate") });
    writer.append(pages.at(-1) as Page);
    question = source.resolve(encodeRequest(writer.end));
  }
  writer.close();
  await Promise.all([log.close(), backend.close()]);
  files = readdirSync(original).filter((name) => name !== "head");
});

beforeEach(() => {
  rmSync(dir, { recursive: true, force: true });
  cpSync(original, dir, { recursive: true });
});

afterAll(() => rmSync(parent, { recursive: true, force: true }));

function audit(service: Service = new Ledger(), cluster = clusterOf(genesis)): Promise<AuditReport> {
  return auditHistory({ dir, cluster, services: async () => ({ open: () => service, convert: () => true }) });
}

/** The part of an audit that needs no keys, which is fast enough to try many places. */
function read(): Finding | null {
  try {
    Array.from(new PageReader(dir).pages());
    return null;
  } catch (error) {
    if (error instanceof FindingError) return error.finding;
    throw error;
  }
}

function edit(file: string, change: (bytes: Buffer) => Buffer): void {
  writeFileSync(join(dir, file), change(readFileSync(join(original, file))));
}

function lastFile(): string {
  return present(files.at(-1), "a file");
}

const EDITS: Record<string, (bytes: Buffer, at: number) => Buffer> = {
  changed: (bytes, at) => Buffer.from(bytes).fill((bytes[at] ?? 0) ^ (1 << (at % 8)), at, at + 1),
  removed: (bytes, at) => Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + 1)]),
  added: (bytes, at) =>
    Buffer.concat([bytes.subarray(0, at), Buffer.of(~(bytes[at] ?? 0)), bytes.subarray(at)]),
};

test("an untouched history holds, and a request with a false signature is skipped as the replicas skipped it", async () => {
  expect(files.length).toBeGreaterThan(2);
  expect(await audit()).toMatchObject({
    finding: null,
    holdsThrough: SLOTS,
    stateThrough: 6,
    checkpoints: 2,
    commands: 2 * (SLOTS - 1),
    certificates: pages.length,
    cluster: { isTrusted: true },
  });
});

test.each(Object.entries(EDITS))("one %s byte is found and located, in every file", (_, change) => {
  for (const file of ["head", ...files]) {
    const bytes = readFileSync(join(original, file));
    // Every byte of the head, and a sample of the others.
    for (let at = 0; at < bytes.length; at += file === "head" ? 1 : file === lastFile() ? 3 : 19) {
      const edited = change(bytes, at);
      writeFileSync(join(dir, file), edited);
      // Removing any byte of a run of equal bytes is the same as removing the last one.
      const differs = bytes.findIndex((byte, index) => edited[index] !== byte);
      const { kind, file: named, offset = 0, length = bytes.length } = read() ?? {};
      const isLocated =
        kind === "damaged" && named === file && offset <= differs && differs <= offset + length;
      if (!isLocated) expect.fail(`byte ${at} of ${file}: ${JSON.stringify(read())}`);
    }
    writeFileSync(join(dir, file), bytes);
  }
});

test("a changed command is located in its slot, and the history holds only before it", async () => {
  const file = present(
    files.findLast((each) => readFileSync(join(original, each)).includes("\0b7")),
    "a file",
  );
  edit(file, (bytes) => bytes.fill("c", bytes.lastIndexOf("\0b7") + 1, bytes.lastIndexOf("\0b7") + 2));
  const { finding, holdsThrough } = await audit();
  expect(finding).toMatchObject({ kind: "damaged", file, slot: 7 });
  expect(holdsThrough).toBeLessThan(7);
});

test("every missing file is named, and so is the loss of whole pages", async () => {
  for (const file of ["head", ...files]) {
    rmSync(join(dir, file));
    expect((await audit()).finding).toMatchObject({ kind: "missing", file });
    edit(file, (bytes) => bytes);
  }
  const { length } = encodePage(pages[0] as Page);
  edit(files[0] as string, (bytes) => bytes.subarray(0, length));
  expect((await audit()).finding).toMatchObject({ kind: "missing", file: files[0], offset: length });
});

test("a page with matching checksums and another span than its certificate has is refused", async () => {
  const last = pages.at(-1) as Page;
  const forged = encodePage({ ...last, to: { slot: 99, offset: 0 } });
  edit(lastFile(), (bytes) => Buffer.concat([bytes.subarray(0, -forged.length), forged]));
  const { finding, holdsThrough } = await audit();
  expect(finding).toMatchObject({ kind: "uncertified", file: lastFile(), length: forged.length });
  expect(holdsThrough).toBe(last.from.slot - 1);
});

test("the history of another cluster than the trusted one is refused", async () => {
  expect(await audit(new Ledger(), "x".repeat(32))).toMatchObject({
    holdsThrough: 0,
    finding: { kind: "cluster" },
  });
});

test("another result is located by its command, and another state by its checkpoint", async () => {
  class Refusing extends Ledger {
    override apply(operation: Uint8Array): Uint8Array {
      if (Buffer.from(operation).toString() === "b4") throw new Error("no\u001b");
      return super.apply(operation);
    }
  }
  const command = {
    client: Buffer.from(KEY.publicKey).toString("hex"),
    timestamp: 4,
    index: 1,
    text: "the command b4",
  };
  const refused = await audit(new Refusing());
  expect(refused).toMatchObject({ holdsThrough: 3, finding: { kind: "result", slot: 4, entry: 0, command } });
  expect(refused.finding?.message).toContain('now fails with "no?"');

  class Forgetful extends Ledger {
    override apply(operation: Uint8Array): Uint8Array {
      return super.apply(Buffer.from(operation).toString() === "b4" ? Uint8Array.of(0) : operation);
    }
  }
  expect(await audit(new Forgetful())).toMatchObject({
    holdsThrough: 3,
    finding: { kind: "state", slot: 6 },
  });
});

test("a torn tail is no success, is not counted while a follower writes, and is removed by the next follower", async () => {
  const tear = (): void =>
    appendFileSync(join(dir, lastFile()), encodePage(pages[0] as Page).subarray(0, 300));
  tear();
  expect(await audit()).toMatchObject({ holdsThrough: SLOTS, finding: { kind: "torn", length: 300 } });
  const writer = await PageWriter.open(dir, async () => true);
  expect([writer.end, read()]).toEqual([{ slot: SLOTS + 1, offset: 0 }, null]);
  tear();
  expect(read()).toBeNull();
  await expect(PageWriter.open(dir, async () => true)).rejects.toThrow("another follower");
  writer.close();
  expect(read()?.kind).toBe("torn");
});

test("a follower refuses damage and foreign folders, and fetches deleted files again", async () => {
  await expect(PageWriter.open(dir, async () => false)).rejects.toThrow("another cluster");
  await expect(PageWriter.open(parent, async () => true)).rejects.toThrow("other files");
  edit(lastFile(), (bytes) => bytes.subarray(0, -1));
  await expect(PageWriter.open(dir, async () => true)).rejects.toThrow(`${lastFile()} is damaged`);

  rmSync(join(dir, lastFile()));
  const writer = await PageWriter.open(dir, async () => true, FILE_BYTES);
  expect(read()).toMatchObject({ kind: "missing", file: lastFile() });
  const next = pages.findIndex(
    ({ from }) => from.slot === writer.end.slot && from.offset === writer.end.offset,
  );
  for (const page of pages.slice(next)) writer.append(page);
  writer.close();
  expect(await audit()).toMatchObject({ finding: null, holdsThrough: SLOTS });
});
