// The messages between replicas, of every protocol in the catalogue.

import { decodeFrame, encodeFrame, type Frame } from "@destiny/core/frames";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { PROTOCOL_VERSION } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { kindsWhere, MESSAGES } from "@destiny/protocols/frames";
import { canonical } from "../codecs.ts";
import type { Parser, Parsers } from "../parser.ts";
import { vectorsIn } from "../samples.ts";

const ZEROS_MAX = 512;

const decode = (input: Uint8Array): Frame => decodeFrame(input, digestOf);
const encode = ({ instance, message }: Frame): Uint8Array => encodeFrame(instance, message);

const vectors = [
  "{agreement,ordering}/*/vectors.json",
  "../../../lab/protocols/src/*/vectors.json",
  "wire/vectors/{frames,vouches,shared-vouches}.json",
]
  .flatMap(vectorsIn)
  .flatMap((input) => unlessMalformed(() => decode(input)) ?? []);

/** The shortest message of a kind whose fields are all zero, if there is one. */
function emptyFrames(kind: number): Frame[] {
  const head = new Writer(4).u8(PROTOCOL_VERSION).u16(0).u8(kind).finish();
  for (let zeros = 0; zeros < ZEROS_MAX; zeros += 1) {
    const frame = unlessMalformed(() => decode(Buffer.concat([head], head.length + zeros)));
    if (frame !== null) return [frame];
  }
  return [];
}

function parserOf(kind: number): [string, Parser] {
  const pinned = vectors.filter(({ message }) => message.kind === kind);
  const samples = pinned.length > 0 ? pinned : emptyFrames(kind);
  return [`${MESSAGES[kind]?.name} (${kind})`, canonical(decode, encode, samples)];
}

/** One parser for each entry of the table of messages. */
export const PARSERS: Parsers = Object.fromEntries(kindsWhere(() => true).map(parserOf));
