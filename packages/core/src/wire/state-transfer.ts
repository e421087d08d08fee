import { DIGEST_BYTES, type Digest, type SequenceNumber } from "../kernel/ids.ts";
import { bytes, digest, list, u32, u48 } from "./fields.ts";
import { PATH_MAX } from "./merkle.ts";
import { type MessageClass, messageClass } from "./message-class.ts";
import type { MessageCodec, MessageTable } from "./message-table.ts";
import { type Message, MessageKind } from "./messages.ts";
import { DecodeError } from "./reader.ts";

/** The maximum total size of the pieces of pages that one request asks for: 512 KiB. */
export const CHUNK_BYTES_MAX = 524_288;
/** The maximum total size of the state tree's nodes that one request asks for: 1 MiB. */
export const NODES_BYTES_MAX = 1_048_576;
/** The maximum number of pieces of pages, or of nodes, that one request asks for. */
export const PIECES_MAX = 1024;
/**
 * The maximum number of page digests in one answer. It is a power of two, so that the digests form a Merkle
 * subtree.
 */
export const DIGESTS_MAX = 1024;
/** Maximum number of pages of a transferable state, so that the list of their lengths fits into a frame. */
export const PAGES_MAX = 524_288;
const SHAPE_BYTES_MAX = 4 + 4 * PAGES_MAX;

/** A run of bytes of one page. */
export interface Piece {
  readonly index: number;
  readonly offset: number;
  readonly length: number;
}

/** Asks for the replicated state after `seq`: for pieces of its pages, or for page digests if it names no piece. */
export class FetchState implements Message {
  readonly kind: MessageKind = MessageKind.FetchState;
  readonly seq: SequenceNumber;
  /** The requester's id for this request, which the answer repeats. */
  readonly ticket: number;
  /** The first page whose digest is asked for: a multiple of {@link DIGESTS_MAX}. */
  readonly first: number;
  readonly pieces: readonly Piece[];

  constructor(fields: Omit<FetchState, "kind">) {
    this.seq = fields.seq;
    this.ticket = fields.ticket;
    this.first = fields.first;
    this.pieces = fields.pieces;
  }
}

/** The position of a node in the state tree: the first `depth` bits of a path. */
export interface NodePlace {
  readonly depth: number;
  /** The bits, padded with zeroes to whole bytes, with one character per byte as in a digest. */
  readonly path: string;
}

/** Asks for nodes of the state tree after slot `seq`. The answer is a {@link StatePages}. */
export class FetchNodes implements Message {
  readonly kind: MessageKind = MessageKind.FetchNodes;
  readonly seq: SequenceNumber;
  /** The requester's id for this request, which the answer repeats. */
  readonly ticket: number;
  readonly places: readonly NodePlace[];

  constructor(fields: Omit<FetchNodes, "kind">) {
    this.seq = fields.seq;
    this.ticket = fields.ticket;
    this.places = fields.places;
  }
}

/**
 * The requested pieces, in the order of the request. They carry no proof, because the receiver already knows
 * the digests of their pages. Decoded pieces are views into the frame, so retaining one piece keeps the whole
 * frame in memory.
 */
export class StatePages implements Message {
  readonly kind: MessageKind = MessageKind.StatePages;
  readonly seq: SequenceNumber;
  readonly ticket: number;
  readonly pieces: readonly Uint8Array[];

  constructor(fields: Omit<StatePages, "kind">) {
    this.seq = fields.seq;
    this.ticket = fields.ticket;
    this.pieces = fields.pieces;
  }
}

/**
 * Digests of consecutive pages, with the Merkle path from their subtree to the certified root. An empty list
 * of digests means that the sender does not have this state.
 */
export interface StateDigests extends Message {
  readonly seq: SequenceNumber;
  readonly ticket: number;
  readonly first: number;
  readonly digests: readonly Digest[];
  readonly path: readonly Digest[];
  /** The page that lists the number and the lengths of the pages. It is sent only with the first digests. */
  readonly shape: Uint8Array;
}
export const StateDigests: MessageClass<StateDigests> = messageClass(
  "StateDigests",
  MessageKind.StateDigests,
  {
    seq: u48,
    ticket: u32,
    first: u32,
    digests: list(digest, DIGESTS_MAX, DIGEST_BYTES),
    path: list(digest, PATH_MAX, DIGEST_BYTES),
    shape: bytes(SHAPE_BYTES_MAX),
  },
);

const fetchState: MessageCodec = {
  write(message, out) {
    const { seq, ticket, first, pieces } = message as FetchState;
    out.u48(seq).u32(ticket).u32(first).u32(pieces.length);
    for (const { index, offset, length } of pieces) out.u32(index).u32(offset).u32(length);
  },
  read(_kind, input) {
    const place = { seq: input.u48(), ticket: input.u32(), first: input.u32() };
    const count = input.count(PIECES_MAX, 12);
    const pieces: Piece[] = [];
    let bytes = 0;
    for (let i = 0; i < count; i += 1) {
      const piece = { index: input.u32(), offset: input.u32(), length: input.u32() };
      bytes += piece.length;
      if (bytes > CHUNK_BYTES_MAX) throw new DecodeError("more of a state than one request may ask for");
      pieces.push(piece);
    }
    return new FetchState({ ...place, pieces });
  },
};

const statePages: MessageCodec = {
  write(message, out) {
    const { seq, ticket, pieces } = message as StatePages;
    out
      .reserve(pieces.reduce((sum, piece) => sum + 4 + piece.length, 14))
      .u48(seq)
      .u32(ticket)
      .u32(pieces.length);
    for (const bytes of pieces) out.bytes(bytes);
  },
  read(_kind, input) {
    const place = { seq: input.u48(), ticket: input.u32() };
    const count = input.count(PIECES_MAX, 4);
    const pieces: Uint8Array[] = [];
    for (let i = 0; i < count; i += 1) pieces.push(input.bytes(CHUNK_BYTES_MAX));
    return new StatePages({ ...place, pieces });
  },
};

const fetchNodes: MessageCodec = {
  write(message, out) {
    const { seq, ticket, places } = message as FetchNodes;
    out.u48(seq).u32(ticket).u32(places.length);
    for (const { depth, path } of places) {
      out.u16(depth);
      for (let i = 0; i < path.length; i += 1) out.u8(path.charCodeAt(i));
    }
  },
  read(_kind, input) {
    const place = { seq: input.u48(), ticket: input.u32() };
    const places: NodePlace[] = [];
    for (let left = input.count(PIECES_MAX, 2); left > 0; left -= 1) {
      const depth = input.u16();
      if (depth > 8 * DIGEST_BYTES) throw new DecodeError("a path longer than a digest");
      places.push({ depth, path: String.fromCharCode(...input.raw(Math.ceil(depth / 8))) });
    }
    return new FetchNodes({ ...place, places });
  },
};

export const STATE_TRANSFER_MESSAGES: MessageTable = {
  [MessageKind.FetchState]: { name: "FetchState", ...fetchState },
  [MessageKind.FetchNodes]: { name: "FetchNodes", ...fetchNodes },
  [MessageKind.StatePages]: { name: "StatePages", ...statePages, roles: ["answer"] },
  [MessageKind.StateDigests]: { ...StateDigests.entry, roles: ["answer"] },
};
