import {
  DIGEST_BYTES,
  type Digest,
  type ReplicaId,
  type SequenceNumber,
  type View,
} from "@destiny/core/kernel/ids";
import {
  certificate,
  checked,
  codecOf,
  digest,
  list,
  made,
  nullable,
  record,
  share,
  u48,
  value,
} from "@destiny/core/wire/fields";
import { LIMITS } from "@destiny/core/wire/limits";
import { ASSIGNMENT_BYTES, ASSIGNMENTS } from "@destiny/core/wire/peers/assignments";
import { VOTE } from "@destiny/core/wire/peers/common-codecs";
import { type MessageClass, messageClass } from "@destiny/core/wire/peers/message-class";
import type { MessageTable } from "@destiny/core/wire/peers/message-table";
import {
  type AssignRequest,
  Certificate,
  type Message,
  type MessageKind,
  Vote,
} from "@destiny/core/wire/peers/messages";
import type { Hash, Value } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";

/** Kinds of HotStuff's messages on the wire and in the log. The range 96 to 111 is reserved for them. */
export const HotStuffKind = {
  Block: 96,
  Vote: 97,
  /** A quorum certificate for a block. Occurs only inside other messages. */
  Certificate: 98,
  Timeout: 99,
  Sync: 100,
  Wish: 101,
  Fetch: 102,
  Blocks: 103,
  /** In the log only: the voting state that must survive a restart. */
  State: 104,
} as const;

/** The parent of the first block. */
export const GENESIS_BLOCK: Digest = "\0".repeat(DIGEST_BYTES);
/** Maximum number of blocks in the answer to one fetch request. */
const ANSWER_BLOCKS_MAX = 64;
/** Lower bound on the size of an encoded block: an empty block whose parent is the genesis. */
const BLOCK_BYTES_MIN = 16;
const BLOCK_TAG = 0x4842; // "HB"

/** A time-out certificate: proves that a quorum timed out in `view`, so that the next view has begun. */
export interface ViewEnd {
  readonly view: View;
  readonly aggregate: Uint8Array;
}

/**
 * One block of the chain (hotstuff.md 2). Its parent is always the block that `justify` certifies. The digest
 * excludes signatures, so it does not depend on which quorum certified the parent.
 */
export class HotStuffBlock implements Message {
  readonly kind: MessageKind = HotStuffKind.Block;
  readonly view: View;
  /** The quorum certificate for the parent; null if the parent is the genesis block. */
  readonly justify: Certificate | null;
  readonly value: Value;
  /** Clients that move to other coordinators once the commands have executed. */
  readonly assignments: readonly AssignRequest[];
  /**
   * Proof that the previous view timed out, if the parent is from an older view. Not covered by the digest.
   */
  readonly viewEnd: ViewEnd | null;
  /** The digest that identifies the block. */
  readonly digest: Digest;

  private constructor(fields: Omit<HotStuffBlock, "kind" | "seq" | "parent">) {
    this.view = fields.view;
    this.justify = fields.justify;
    this.value = fields.value;
    this.assignments = fields.assignments;
    this.viewEnd = fields.viewEnd;
    this.digest = fields.digest;
  }

  static of(fields: Omit<HotStuffBlock, "kind" | "seq" | "parent" | "digest">, hash: Hash): HotStuffBlock {
    const { view, justify, value, assignments } = fields;
    const out = new Writer(128 + assignments.length * ASSIGNMENT_BYTES).u16(BLOCK_TAG).u48(view);
    out.u48(justify?.view ?? 0).u48(justify?.seq ?? 0);
    out.digest(justify?.digest ?? GENESIS_BLOCK).digest(value.digest);
    ASSIGNMENTS.write(assignments, out);
    return new HotStuffBlock({ ...fields, digest: hash(out.finish()) });
  }

  /** The block's height: its slot in the global order if it commits. */
  get seq(): SequenceNumber {
    return (this.justify?.seq ?? 0) + 1;
  }

  get parent(): Digest {
    return this.justify?.digest ?? GENESIS_BLOCK;
  }
}

const CERTIFICATE = made(
  { view: u48, seq: u48, digest, aggregate: certificate },
  (fields) => new Certificate({ kind: HotStuffKind.Certificate, extension: 0, ...fields }),
);

const VIEW_END = record<ViewEnd>({ view: u48, aggregate: certificate });

const LAST_VOTE = made(
  { view: u48, seq: u48, digest, share },
  (fields) => new Vote({ kind: HotStuffKind.Vote, ...fields }),
);

/** Announces that the sender has timed out in a view and will not vote in it (hotstuff.md 7). */
export interface HotStuffTimeout extends Message {
  readonly view: View;
  /** The highest quorum certificate that the sender knows; null if the sender knows none. */
  readonly high: Certificate | null;
  /**
   * The sender's last vote, repeated because the leader that was to collect it may be faulty
   * (hotstuff.md 11.1).
   */
  readonly vote: Vote | null;
  /** The sender's signature share for the proof that the view has ended. */
  readonly share: Uint8Array;
}
export const HotStuffTimeout: MessageClass<HotStuffTimeout> = messageClass(
  "HotStuffTimeout",
  HotStuffKind.Timeout,
  { view: u48, high: nullable(CERTIFICATE), vote: nullable(LAST_VOTE), share },
);

/** Sends a lagging replica the certificates that prove the current view or a commit. */
export interface HotStuffSync extends Message {
  readonly high: Certificate | null;
  readonly viewEnd: ViewEnd | null;
}
export const HotStuffSync: MessageClass<HotStuffSync> = messageClass("HotStuffSync", HotStuffKind.Sync, {
  high: nullable(CERTIFICATE),
  viewEnd: nullable(VIEW_END),
});

/**
 * Asks replicas to keep advancing views until `view`, in which the sender leads and has commands to propose.
 */
export interface HotStuffWish extends Message {
  readonly view: View;
}
export const HotStuffWish: MessageClass<HotStuffWish> = messageClass("HotStuffWish", HotStuffKind.Wish, {
  view: u48,
});

/** Asks for a block and its ancestors down to a height. */
export interface HotStuffFetch extends Message {
  readonly digest: Digest;
  /** The requester's committed height. Only blocks above it are wanted. */
  readonly above: SequenceNumber;
}
export const HotStuffFetch: MessageClass<HotStuffFetch> = messageClass("HotStuffFetch", HotStuffKind.Fetch, {
  digest,
  above: u48,
});

const BLOCK = made(
  { view: u48, justify: nullable(CERTIFICATE), value, assignments: ASSIGNMENTS, viewEnd: nullable(VIEW_END) },
  HotStuffBlock.of,
);

const BLOCKS = checked(
  list(BLOCK, ANSWER_BLOCKS_MAX, BLOCK_BYTES_MIN),
  (blocks) => blocks.length > 0,
  "an answer without blocks",
);

/** Answers a fetch with the requested block and as many of its ancestors as fit, newest first. */
export interface HotStuffBlocks extends Message {
  readonly blocks: readonly HotStuffBlock[];
}
export const HotStuffBlocks: MessageClass<HotStuffBlocks> = messageClass(
  "HotStuffBlocks",
  HotStuffKind.Blocks,
  { blocks: BLOCKS },
);

/** In the log only: the voting state that must survive a restart. */
export interface HotStuffState extends Message {
  /** The last view in which the replica voted or timed out. */
  readonly votedView: View;
  /** The view of the block on which the replica is locked. */
  readonly lockedView: View;
  readonly high: Certificate | null;
  /** The block for which the replica voted last. */
  readonly voted: { readonly view: View; readonly seq: SequenceNumber; readonly digest: Digest } | null;
}
export const HotStuffState: MessageClass<HotStuffState> = messageClass("HotStuffState", HotStuffKind.State, {
  votedView: u48,
  lockedView: u48,
  high: nullable(CERTIFICATE),
  voted: nullable(record({ view: u48, seq: u48, digest })),
});

/** The leader of a view. Leaders rotate round-robin. */
export function leaderOf(view: View, n: number): ReplicaId {
  return view % n;
}

/** Messages of HotStuff. */
export const HOTSTUFF_MESSAGES: MessageTable = {
  [HotStuffKind.Vote]: { name: "HotStuffVote", ...VOTE, roles: ["vote"], fixedSize: true },
  [HotStuffKind.Block]: {
    name: "HotStuffBlock",
    log: "value",
    roles: ["proposal"],
    costsLike: "PrePrepare",
    ...codecOf(BLOCK),
  },
  [HotStuffKind.Timeout]: { ...HotStuffTimeout.entry, roles: ["view-change"] },
  [HotStuffKind.Sync]: { ...HotStuffSync.entry, roles: ["answer"] },
  [HotStuffKind.Wish]: HotStuffWish.entry,
  [HotStuffKind.Fetch]: { ...HotStuffFetch.entry, limited: true },
  [HotStuffKind.Blocks]: { ...HotStuffBlocks.entry, roles: ["answer"] },
  [HotStuffKind.State]: { ...HotStuffState.entry, log: "state" },
};

/** Builds a fetch answer from as many blocks as fit into 1 MiB, but at least one; null if there are none. */
export function answerWith(blocks: Iterable<HotStuffBlock>): HotStuffBlocks | null {
  const chosen: HotStuffBlock[] = [];
  let room = ANSWER_BYTES_MAX;
  for (const block of blocks) {
    room -=
      block.value.bytes.length + block.assignments.length * ASSIGNMENT_BYTES + 2 * LIMITS.certificateBytesMax;
    if (chosen.length === ANSWER_BLOCKS_MAX || (room < 0 && chosen.length > 0)) break;
    chosen.push(block);
  }
  return chosen.length > 0 ? new HotStuffBlocks({ blocks: chosen }) : null;
}

const ANSWER_BYTES_MAX = 1_048_576;
