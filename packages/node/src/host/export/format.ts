import { DIGEST_BYTES, type Digest } from "@destiny/core/kernel/ids";
import { bytes, digest, encoded, list, nullable, record, u16, u48 } from "@destiny/core/wire/fields";
import { ANCHOR, type Anchor } from "@destiny/core/wire/peers/anchor";
import { DecodeError, Reader, toDigest } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import { FIRST_LINE_BYTES, firstLineOf } from "./first-line.ts";

// An export is a first line, and then frames: a length of 32 bits and that many bytes. The first frame is
// the header with its digest. The others are the nodes of the state's tree, each branch before its children,
// so that a reader knows a node's digest before the node.

/** The size of the genesis and all handovers together: 256 MiB. */
export const HEADER_BYTES_MAX = 268_435_456;
/**
 * The most handovers in a header. Without this limit, a header of empty handovers would exhaust the reader's
 * memory.
 */
const HANDOVERS_MAX = 65_536;

/**
 * An export is truncated, changed or of the wrong cluster, or no replica has given one. The message names the
 * cause.
 */
export class ExportError extends Error {
  override readonly name = "ExportError";
}

/** One replica's signed statement that vouches for a state which has no certificate of the cluster. */
export interface SurvivorWord {
  /** The replica's position in the last epoch. */
  readonly replica: number;
  /**
   * The name and version of the service that executed the replica's log, as JSON; `null` for a service
   * without an id.
   */
  readonly service: Uint8Array;
  /** The signature of the replica's host key over {@link wordSubjectOf}. */
  readonly signature: Uint8Array;
}

/**
 * What an export holds before the tree. With neither `anchor` nor `word`, the state is the one with which the
 * last epoch began.
 */
export interface ExportHeader {
  /** The bytes whose digest is the cluster's identity. */
  readonly identity: Uint8Array;
  /** The encoded handovers. The one at index i ends epoch i. */
  readonly handovers: readonly Uint8Array[];
  /** The last slot that the state includes, counted from the genesis. */
  readonly slot: number;
  /** The digest of the tree. */
  readonly state: Digest;
  readonly anchor: Anchor | null;
  readonly word: SurvivorWord | null;
}

const HEADER_CODEC = record<ExportHeader>({
  identity: bytes(HEADER_BYTES_MAX),
  handovers: list(bytes(HEADER_BYTES_MAX), HANDOVERS_MAX, 4),
  slot: u48,
  state: digest,
  anchor: nullable(ANCHOR),
  word: nullable(record({ replica: u16, service: bytes(4_096), signature: bytes(SIGNATURE_BYTES) })),
});

/** The bytes of an export before its tree. */
export function encodeHeader(header: ExportHeader, hasSortedTree: boolean): Uint8Array {
  const body = encoded(HEADER_CODEC, header);
  return new Writer(FIRST_LINE_BYTES + 4 + body.length + DIGEST_BYTES)
    .raw(firstLineOf({ hasSortedTree, ending: "tree" }))
    .u32(body.length + DIGEST_BYTES)
    .raw(body)
    .digest(digestOf(body))
    .finish();
}

/** Decodes the first frame. Throws `DecodeError`. */
export function decodeHeader(frame: Uint8Array): ExportHeader {
  const body = frame.subarray(0, -DIGEST_BYTES);
  if (toDigest(frame.subarray(body.length)) !== digestOf(body)) throw new DecodeError("a wrong digest");
  const input = new Reader(body);
  const header = HEADER_CODEC.read(input, digestOf);
  input.end();
  return header;
}

/** What a survivor signs: the whole header without the signature. */
export function wordSubjectOf(header: ExportHeader): Digest {
  const word = header.word && { ...header.word, signature: new Uint8Array(0) };
  return digestOf(encoded(HEADER_CODEC, { ...header, word }));
}
