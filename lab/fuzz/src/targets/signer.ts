// The signer's protocol and journal, and the evidence of an attested signer.
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { encodeFrames } from "@destiny/core/wire/frame-parser";
import { Counter } from "@destiny/core/wire/statement";
import { certificatesOfTable } from "@destiny/operator/signers/snp/certificates";
import { EvidenceRefused, parseReport } from "@destiny/operator/signers/snp/report";
import { FrameCutter } from "@destiny/signer/connection/frames";
import * as protocol from "@destiny/signer/connection/protocol";
import * as journal from "@destiny/signer/journal/journal-record";
import { scanJournal } from "@destiny/signer/journal/journal-scan";
import { decodeSlot, encodeSlot } from "@destiny/signer/journal/rollback-guard";
import { assertSameBytes, canonical, chunksOf, decoder, lenient, streamsOf } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST } from "../samples.ts";

/** A record ends with its checksum and a marker. */
const CHECKED_BYTES = journal.RECORD_BYTES - 5;
const REPORT_BYTES = 0x4a0;

function readFrames(input: Uint8Array): Uint8Array[] {
  const cutter = new FrameCutter();
  const frames = chunksOf(input).flatMap((chunk) => cutter.cut(chunk));
  const written = encodeFrames(frames);
  assertSameBytes(written, input.subarray(1, 1 + written.length));
  return frames;
}

/** Scans a journal with these records. The fuzzer cannot guess their checksums, so they are computed anew. */
function readRecords(input: Uint8Array): unknown {
  const records = input.slice();
  for (let at = 0; at + journal.RECORD_BYTES <= records.length; at += journal.RECORD_BYTES)
    records.set(journal.withChecksum(records.subarray(at, at + CHECKED_BYTES)), at);
  return scanJournal(Buffer.concat([header, records]), DIGEST, { epoch: 1, records: 0 });
}

/** A report of version 2 with the usual algorithm. Only AMD's firmware writes real ones. */
function emptyReport(): Buffer {
  const report = Buffer.alloc(REPORT_BYTES);
  report.writeUInt32LE(2, 0);
  report.writeUInt32LE(1, 0x34);
  return report;
}

const description = {
  tier: "T1",
  preamble: { cluster: DIGEST, configuration: 3 },
  replica: 2,
  bootEpoch: 5,
  instances: 6,
  identityKey: bytes(32),
  shareProof: bytes(48),
  shareKey: bytes(96),
} as const;
const binding = { epoch: 1, replica: 2, instances: 6 };
const value = { view: 1, seq: 2 };
const counted = { kind: "independent", instance: 1, counter: Counter.NewView, value } as const;
const kept = { run: 1, position: 2, bytes: bytes(9) };
const writeHeader = (fields: journal.JournalHeader): Uint8Array =>
  Buffer.concat([journal.encodeHeader(fields)], journal.HEADER_BYTES);
const header = writeHeader({ epoch: 1, owner: DIGEST, snapshot: 0, binding });
const records = Buffer.concat([
  journal.encodeRecord({ epoch: 1, index: 0, group: 0 }, { ...counted, old: value, message: DIGEST }),
  journal.encodeKept({ epoch: 1, index: 1, group: 1 }, kept),
]);

/** The parsers of this target. */
export const PARSERS: Parsers = {
  frames: decoder(readFrames, streamsOf(encodeFrames([bytes(3), bytes(40)]))),
  "host's frame": decoder(protocol.decodeHostFrame, [
    protocol.encodeCertify([{ ...counted, message: bytes(9) }]),
    protocol.encodeMark(1, 2),
    protocol.encodeRecall(0),
    protocol.encodeAdvance(binding),
    protocol.encodeAttest(bytes(9)),
  ]),
  hello: lenient(protocol.decodeHello, protocol.encodeHello, [{ description, hasServed: true }]),
  certified: lenient((input) => protocol.decodeCertified(input, 2), protocol.encodeCertified, [
    [
      { ok: true, certificate: bytes(64), share: bytes(96), old: value },
      { ok: false, refusal: "valueBehind" },
    ],
  ]),
  attested: canonical(protocol.decodeAttested, protocol.encodeAttested, [
    { description, signature: bytes(64) },
  ]),
  kept: canonical((input) => protocol.decodeKept(input) ?? true, protocol.encodeKept, [true]),
  recalled: canonical(protocol.decodeRecalled, protocol.encodeRecalled, [[kept]]),
  advanced: canonical(protocol.decodeAdvanced, protocol.encodeAdvanced, [true]),
  "journal's header": lenient(journal.decodeHeader, writeHeader, [header]),
  "journal's records": { samples: [records], errors: [ConfigurationError], parse: readRecords },
  "rollback guard": lenient(
    (input) => decodeSlot(journal.withChecksum(input)),
    (slot) => encodeSlot(slot).subarray(0, -4),
    [{ turn: 1, epoch: 2, records: 3 }],
  ),
  "attestation report": {
    samples: [emptyReport()],
    errors: [EvidenceRefused],
    parse: (input) => parseReport(Buffer.from(input)),
  },
  "table of certificates": {
    samples: [Buffer.concat([bytes(24)], 48)],
    errors: [EvidenceRefused],
    parse: (input) => certificatesOfTable(Buffer.from(input)),
  },
};
