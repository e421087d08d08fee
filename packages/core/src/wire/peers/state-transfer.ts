import { DIGEST_BYTES, type Digest, type SequenceNumber } from "../../kernel/ids.ts";
import { codecOf, type Field, list, u32, u48 } from "../fields.ts";
import { LIMITS } from "../limits.ts";
import { DecodeError } from "../reader.ts";
import { type MessageClass, messageClass } from "./message-class.ts";
import type { MessageTable } from "./message-table.ts";
import { type Message, MessageKind } from "./messages.ts";

/** The maximum total size of the state tree's nodes that one request asks for: 1 MiB. */
export const NODES_BYTES_MAX = 1_048_576;
/** The maximum number of nodes that one request asks for. */
export const PIECES_MAX = 1024;

/** The position of a node in the state tree: the first `depth` bits of a path. */
export interface NodePlace {
  readonly depth: number;
  /** The bits, padded with zeroes to whole bytes, with one character per byte as in a digest. */
  readonly path: string;
}

const PLACE: Field<NodePlace> = {
  write({ depth, path }, out) {
    out.u16(depth);
    for (let i = 0; i < path.length; i += 1) out.u8(path.charCodeAt(i));
  },
  read(input) {
    const depth = input.u16();
    if (depth > 8 * DIGEST_BYTES) throw new DecodeError("a path longer than a digest");
    return { depth, path: String.fromCharCode(...input.raw(Math.ceil(depth / 8))) };
  },
};

/** Asks for nodes of the state tree after slot `seq`. The answer is a {@link StatePages}. */
export interface FetchNodes extends Message {
  readonly seq: SequenceNumber;
  /** The requester's id for this request, which the answer repeats. */
  readonly ticket: number;
  readonly places: readonly NodePlace[];
}
export const FetchNodes: MessageClass<FetchNodes> = messageClass("FetchNodes", MessageKind.FetchNodes, {
  seq: u48,
  ticket: u32,
  places: list(PLACE, PIECES_MAX, 2),
});

const CONTENTS: Field<readonly Uint8Array[]> = {
  write(pieces, out) {
    out.reserve(pieces.reduce((sum, piece) => sum + 4 + piece.length, 4)).u32(pieces.length);
    for (const piece of pieces) out.bytes(piece);
  },
  read: (input) => Array.from({ length: input.count(PIECES_MAX, 4) }, () => input.bytes(LIMITS.pageBytesMax)),
};

/**
 * The requested nodes, in the order of the request. They carry no proof, because the receiver already knows
 * their digests. Decoded pieces are views into the frame, so retaining one piece keeps the whole
 * frame in memory.
 */
export interface StatePages extends Message {
  readonly seq: SequenceNumber;
  readonly ticket: number;
  readonly pieces: readonly Uint8Array[];
  /**
   * The hash of each piece, if the receiver's driver has computed them on another thread. They are no part of
   * the encoding or of the constructor, so no peer can state them.
   */
  pieceDigests?: readonly Digest[];
}
export const StatePages: MessageClass<StatePages> = messageClass<Omit<StatePages, "pieceDigests">>(
  "StatePages",
  MessageKind.StatePages,
  {
    seq: u48,
    ticket: u32,
    pieces: CONTENTS,
  },
);

/** Answers a {@link FetchNodes} for a state that the sender does not have. */
export class StateDeclined implements Message {
  readonly kind: MessageKind = MessageKind.StateDeclined;
  readonly seq: SequenceNumber;
  readonly ticket: number;

  constructor({ seq, ticket }: Omit<StateDeclined, "kind">) {
    this.seq = seq;
    this.ticket = ticket;
  }
}

/** A refusal ends with these unused bytes. */
const PADDING = new Uint8Array(16);

const DECLINED: Field<StateDeclined> = {
  write: ({ seq, ticket }, out) => void out.u48(seq).u32(ticket).raw(PADDING),
  read(input) {
    const declined = new StateDeclined({ seq: input.u48(), ticket: input.u32() });
    if (input.raw(PADDING.length).some((byte) => byte !== 0))
      throw new DecodeError("padding that is not zero");
    return declined;
  },
};

export const STATE_TRANSFER_MESSAGES: MessageTable = {
  [MessageKind.FetchNodes]: FetchNodes.entry,
  [MessageKind.StatePages]: { ...StatePages.entry, roles: ["answer"] },
  [MessageKind.StateDeclined]: { name: "StateDeclined", ...codecOf(DECLINED), roles: ["answer"] },
};
