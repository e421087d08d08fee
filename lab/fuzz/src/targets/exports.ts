// Exports and histories, as replicas send them and as files keep them.
import { Value } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf, sha256 } from "@destiny/crypto/hash/sha256";
import { encodeSlotList, readSlotList } from "@destiny/node/host/backfill/slot-list";
import { ByteQueue } from "@destiny/node/host/export/byte-queue";
import { FIRST_LINE_BYTES } from "@destiny/node/host/export/first-line";
import { decodeHeader, ExportError, encodeHeader } from "@destiny/node/host/export/format";
import * as questions from "@destiny/node/host/history/questions";
import { decodeRecord, encodeRecord, type HistoryRecord } from "@destiny/node/host/history/records";
import { FRAME_HEAD_BYTES } from "@destiny/node/store/audit/frame";
import { decodeVersions, encodeVersions } from "@destiny/operator/export/exported-versions";
import * as files from "@destiny/operator/history/page-files";
import { canonical, chunksOf, decoder, lenient, streamsOf } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST } from "../samples.ts";

const LENGTH_BYTES = 4;

/** The fuzzer cannot guess a digest, so the inputs lack theirs. */
const withDigest = (body: Uint8Array): Uint8Array => Buffer.concat([body, sha256(body)]);

function readVersions(body: Uint8Array): unknown {
  const digested = withDigest(body);
  return decodeVersions(
    new Writer(digested.length + LENGTH_BYTES).raw(digested).u32(digested.length).finish(),
  );
}

const span = { from: questions.FIRST_SLOT, to: { slot: 3, offset: 9 } };
const word = { replica: 1, service: bytes(4), signature: bytes(64) };
const value = Value.of(bytes(9), digestOf);
const records: HistoryRecord[] = [
  { type: "genesis", seq: 0, isPartitioned: true, identity: bytes(9) },
  { type: "entry", seq: 1, entry: 0, coordinator: 2, root: DIGEST, checksums: bytes(2), value },
  { type: "checkpoint", seq: 64, part: bytes(6), root: DIGEST },
];

/** The parsers of this target. */
export const PARSERS: Parsers = {
  "header of an export": canonical(
    (body) => decodeHeader(withDigest(body)),
    (header) => encodeHeader(header, true).subarray(FIRST_LINE_BYTES + LENGTH_BYTES, -DIGEST.length),
    [{ identity: bytes(9), handovers: [bytes(4)], slot: 64, state: DIGEST, anchor: null, word }],
  ),
  "versions of an export": {
    samples: [encodeVersions(new Map([["a", "{}"]])).subarray(LENGTH_BYTES, -DIGEST.length - LENGTH_BYTES)],
    errors: [ExportError],
    parse: readVersions,
  },
  "request for history": canonical(questions.decodeRequest, questions.encodeRequest, [span.to, "end"]),
  span: canonical(questions.decodeSpan, questions.encodeSpan, [span]),
  record: lenient(
    decodeRecord,
    (record) => Buffer.concat(encodeRecord(record)).subarray(FRAME_HEAD_BYTES),
    records,
  ),
  "saved page": {
    samples: [files.encodePage({ ...span, answer: bytes(9), certificate: bytes(48) })],
    errors: [],
    parse: (input) => files.pageAt(Buffer.from(input), 0),
  },
  "head of saved pages": {
    samples: [files.encodeHead({ end: span.to, file: 2 })],
    errors: [],
    parse: (input) => files.decodeHead(Buffer.from(input)),
  },
  "list of slots": {
    ...decoder(
      (input) => readSlotList(new ByteQueue(ReadableStream.from(chunksOf(input)))),
      streamsOf(encodeSlotList([{ slot: 1, length: 9, digest: DIGEST }])),
    ),
    isAsync: true,
  },
};
