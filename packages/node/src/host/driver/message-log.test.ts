import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeFrame } from "@destiny/core/frames";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch, hashingRequestsOnce } from "@destiny/core/wire/peers/batch";
import { MessageKind, NOTHING, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, onTestFinished, test } from "vitest";
import { Store } from "../../store/store.ts";
import { FrameCache } from "./frames.ts";
import { MessageLog } from "./message-log.ts";

const HASH = hashingRequestsOnce(digestOf);
const INSTANCE = 2;
const SEQ = 5;

function draftOf(fill: number, view = 0, bytes = 50_000): Proposal {
  const fields = { client: "c".repeat(32), timestamp: 1, operations: [new Uint8Array(bytes).fill(fill)] };
  const value = encodeBatch([Request.create(fields, HASH, () => new Uint8Array(64))], HASH);
  const header = { kind: MessageKind.Prepare, view, seq: SEQ, digest: value.digest, extension: 0 };
  return new Proposal({ ...header, value, certificate: NOTHING, share: NOTHING, evidence: [] });
}

function certified(draft: Proposal): Proposal {
  return new Proposal({
    ...draft,
    certificate: new Uint8Array(64).fill(7),
    share: new Uint8Array(64).fill(8),
  });
}

function newStoreOptions() {
  const dir = mkdtempSync(join(tmpdir(), "destiny-log-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return { dir, cluster: "c".repeat(32), replica: 0, historyBytesMax: 1 << 26, failed: () => {} };
}

/**
 * Logs the Prepares in one slot, and returns what a restart and a peer get, and the bytes given to the store.
 */
async function logged(prepares: readonly Proposal[]) {
  const options = newStoreOptions();
  const first = await Store.open(options);
  const writer = new MessageLog(first, new FrameCache(), HASH);
  for (const message of prepares) writer.append({ instance: INSTANCE, seq: SEQ, message }, false);
  const bytes = first.statistics().pendingBytes;
  await first.close();
  const second = await Store.open(options);
  const reader = new MessageLog(second, new FrameCache(), HASH);
  const recovered = [...reader.records()].map(({ instance, message }) => encodeFrame(instance, message));
  const served = [...reader.history({ instance: INSTANCE, to: 1, first: SEQ, last: SEQ })].map(
    ({ frame }) => frame,
  );
  await second.close();
  return { bytes, digests: [...recovered, ...served].map((frame) => digestOf(frame)) };
}

function twice(prepare: Proposal): string[] {
  const digest = digestOf(encodeFrame(INSTANCE, prepare));
  return [digest, digest];
}

test("a proposer's value is written once, and is recovered and served with its certificate", async () => {
  const { bytes, digests } = await logged([draftOf(1), certified(draftOf(1))]);
  expect(digests).toEqual(twice(certified(draftOf(1))));
  expect(bytes).toBeLessThan(51_000);
});

test("the value of a lone command is written once too", async () => {
  const draft = draftOf(1, 0, 512);
  const { bytes, digests } = await logged([draft, certified(draft)]);
  expect(digests).toEqual(twice(certified(draft)));
  expect(bytes).toBeLessThan(2 * 512);
});

test.each([
  ["a draft alone", [draftOf(1)]],
  ["a draft of a later view", [draftOf(1), certified(draftOf(1)), draftOf(1, 3)]],
  ["a draft of another value", [draftOf(1), certified(draftOf(1)), draftOf(2)]],
  ["a Prepare of another value", [draftOf(1), certified(draftOf(2))]],
  ["a Prepare whose draft was replaced", [draftOf(1), certified(draftOf(2, 1)), certified(draftOf(1))]],
])("the Prepare that was logged last is the one that is read: %s", async (_, prepares) => {
  expect((await logged(prepares)).digests).toEqual(twice(prepares.at(-1) as Proposal));
});

test("a peer that wants no values gets the proofs of old slots", async () => {
  const options = newStoreOptions();
  const store = await Store.open(options);
  const log = new MessageLog(store, new FrameCache(), HASH);
  const prepare = certified(draftOf(1));
  const proof = new Vote({ ...prepare, kind: MessageKind.PbftDecided, share: NOTHING });
  for (const message of [prepare, proof]) log.append({ instance: INSTANCE, seq: SEQ, message }, false);
  await store.close();

  const reopened = await Store.open(options);
  const request = { instance: INSTANCE, to: 1, first: SEQ, last: SEQ, values: false };
  const served = [...new MessageLog(reopened, new FrameCache(), HASH).history(request)];
  await reopened.close();
  expect(served.map(({ frame }) => digestOf(frame))).toEqual([digestOf(encodeFrame(INSTANCE, proof))]);
});
