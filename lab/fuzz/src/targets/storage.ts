// The files of a replica's store. Their checksums stop mutations, so these parsers compute them for the fuzzer.
import assert from "node:assert/strict";
import { crc32 } from "node:zlib";
import * as log from "@destiny/core/log/log-format";
import { decodeHead, encodeHead } from "@destiny/core/log/log-index";
import { Writer } from "@destiny/core/wire/writer";
import * as packs from "@destiny/node/store/attachments/pack";
import { bodyAt, frameOf } from "@destiny/node/store/audit/frame";
import { checkNodes, HEADER_BYTES, nodesOf, pageHead } from "@destiny/node/store/checks/tree-page";
import { decodeRecords, encodeRecords } from "@destiny/node/store/log/result-records";
import { decoder, lenient } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST } from "../samples.ts";

const START = { segment: 0, offset: 0 };
const SALT = 0x1234_5678;
const PLACE_BYTES = 8;
const PAGE_BYTES = 256;

const checksum = (): number => 0;

function readSegment(segment: Uint8Array): Uint8Array[] | null {
  const read = (_: number, offset: number, length: number): Uint8Array =>
    segment.subarray(offset, offset + length);
  const salted = { device: { read, checksum } as unknown as log.LogDevice, salt: SALT };
  const groups = [...log.groupsFrom(salted, START)];
  log.hasGroupAfter(salted, { segment: 0, offset: groups.at(-1)?.end ?? 0 });
  const entries = groups.flatMap((group) => group.entries);
  return entries.length === 0 ? null : entries.map((entry) => log.readValue(salted.device, entry));
}

/** Reads a pack whose directory has these offsets and lengths. The free place overlaps no attachment. */
function readPack(input: Uint8Array): packs.Place[] {
  const numbers = Buffer.from(input.subarray(0, 32 * PLACE_BYTES));
  const ids = [DIGEST, DIGEST.toUpperCase()];
  const entries: Buffer[] = [];
  for (let at = 0; at + PLACE_BYTES <= numbers.length; at += PLACE_BYTES) {
    const place = { entry: 0, offset: numbers.readUInt32BE(at), length: numbers.readUInt32BE(at + 4) };
    entries.push(packs.encodeEntry(ids[entries.length % ids.length] as string, place));
  }
  const pack = Buffer.concat(entries, packs.DIRECTORY_BYTES + 64);
  const directory = pack.subarray(0, packs.DIRECTORY_BYTES);
  const places = ids.flatMap((id) => packs.placesOf(directory, id));
  const free = packs.freePlaceIn(directory);
  for (const { offset, length } of places)
    assert.ok(offset + length <= free.offset || offset >= free.offset + free.length);
  const cleaned = packs.packWithout(pack, [DIGEST]);
  if (cleaned !== null) assert.deepEqual(packs.placesOf(cleaned.subarray(0, directory.length), DIGEST), []);
  return places;
}

function readDatabasePage(input: Uint8Array): unknown {
  const page = Buffer.concat([input], PAGE_BYTES);
  const nodes = nodesOf(page, pageHead(page).kind % 2 === 0);
  return nodes !== null && checkNodes(page, nodes) ? nodes : null;
}

/** Reads the input as the body of one record of the result log, and then as further records. */
function readResults(input: Uint8Array): unknown {
  const [record] = decodeRecords(new Writer().bytes(input).u32(crc32(input)).raw(input).finish());
  if (record !== undefined) assert.deepEqual([...decodeRecords(encodeRecords([record]))], [record]);
  return record;
}

/** A leaf of LMDB with one node, which has no key and no value. */
function databaseLeaf(): Buffer {
  const page = Buffer.alloc(PAGE_BYTES);
  const offset = PAGE_BYTES - HEADER_BYTES - 8;
  for (const [index, number] of [2, 2, offset, offset].entries()) page.writeUInt16LE(number, 18 + 2 * index);
  return page;
}

const records = [1, 2].map((seq) => ({ key: { instance: 0, kind: 1, seq }, value: bytes(9) }));
const group = log.encodeGroup({ ...START, salt: SALT, position: 1, records }, checksum);
const results = encodeRecords([{ seq: 1, entry: 2, batch: 3, results: [4, 5], writes: 6, state: null }]);
const spans = new Map([[1, { first: 2, last: 9 }]]);
const place = packs.encodeEntry(DIGEST, { entry: 0, offset: packs.DIRECTORY_BYTES, length: 9 });

/** The parsers of this target. */
export const PARSERS: Parsers = {
  "segment of the log": {
    samples: [Buffer.concat(group.parts)],
    errors: [log.DamagedRecordError],
    parse: readSegment,
  },
  "head of a segment": lenient(decodeHead, encodeHead, [
    { replayFrom: 1, epoch: 2, epochStart: 3, watermarks: [{ instance: 1, seq: 2 }], spans },
  ]),
  pack: { samples: [place.subarray(DIGEST.length)], errors: [], parse: readPack },
  "frame of the history": decoder(
    (input) => bodyAt(Buffer.from(input), 0),
    [Buffer.concat(frameOf(bytes(20)))],
  ),
  "record of the result log": { samples: [results.subarray(4, -4)], errors: [], parse: readResults },
  "page of the database": { samples: [databaseLeaf()], errors: [], parse: readDatabasePage },
};
