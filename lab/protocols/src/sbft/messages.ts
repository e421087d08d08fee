import { PbftNewView, VIEW_CHANGE_SLOTS_MAX } from "@destiny/core/agreement/shared/untrusted/messages";
import type { Digest, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import {
  certificate,
  digest,
  encoded,
  type Field,
  list,
  made,
  nullable,
  record,
  share,
  u16,
  u48,
} from "@destiny/core/wire/fields";
import { ANCHOR, type Anchor } from "@destiny/core/wire/peers/anchor";
import { type MessageClass, messageClass } from "@destiny/core/wire/peers/message-class";
import { type Message, MessageKind } from "@destiny/core/wire/peers/messages";
import { DecodeError } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";

const SLOT_BYTES_MIN = 49;

/**
 * A replica's vote for a proposal, sent to the collectors. It has one signature share for the fast path and
 * one for the slow path (`SignShare` in sbft.md 2).
 */
export class SbftShare implements Message {
  readonly kind: MessageKind = MessageKind.SbftShare;
  readonly view: View;
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  /** The share for the fast path (scheme sigma). */
  readonly fast: Uint8Array;
  /** The share for the slow path (scheme tau). */
  readonly share: Uint8Array;

  constructor(fields: Omit<SbftShare, "kind">) {
    this.view = fields.view;
    this.seq = fields.seq;
    this.digest = fields.digest;
    this.fast = fields.fast;
    this.share = fields.share;
  }
}

/** A prepare certificate, as reported in a view change. */
export interface SlowReport {
  readonly view: View;
  readonly digest: Digest;
  /** The combined signature of a quorum over the proposal (`tau(h)` in sbft.md). */
  readonly aggregate: Uint8Array;
}

/** A replica's latest vote in a slot, as reported in a view change. */
export interface FastReport {
  readonly view: View;
  readonly digest: Digest;
  /** The sender's fast path share for the proposal (`sigma_i(h)` in sbft.md). */
  readonly share: Uint8Array;
}

/** A view change's report about one slot. At least one of `slow` and `fast` is set. */
export interface SlotReport {
  readonly seq: SequenceNumber;
  readonly slow: SlowReport | null;
  readonly fast: FastReport | null;
}

/**
 * A replica asks for a higher view, and reports the slots that the new view must preserve (sbft.md 7). The
 * message is called a draft until it is signed.
 */
export class SbftViewChange implements Message {
  readonly kind: MessageKind = MessageKind.SbftViewChange;
  /** The view that the sender asks for. */
  readonly view: View;
  readonly sender: ReplicaId;
  /** The newest stable checkpoint that the sender knows; null before the first. */
  readonly anchor: Anchor | null;
  /** The reports about the slots above the anchor, in ascending order of slots. */
  readonly slots: readonly SlotReport[];
  /** `c` of dqbft.md 4.2: the number of established view changes, which decays as slots are decided. */
  readonly count: number;
  /** The sender's signature of `digest`. Empty until the message is signed. */
  readonly signature: Uint8Array;
  /**
   * Digest of the message without its signature. The sender signs it, and a NewView refers to the message by
   * it.
   */
  readonly digest: Digest;

  private constructor(fields: Omit<SbftViewChange, "kind" | "signed">) {
    this.view = fields.view;
    this.sender = fields.sender;
    this.anchor = fields.anchor;
    this.slots = fields.slots;
    this.count = fields.count;
    this.signature = fields.signature;
    this.digest = fields.digest;
  }

  static of(fields: Omit<SbftViewChange, "kind" | "signed" | "digest">, hash: Hash): SbftViewChange {
    return new SbftViewChange({ ...fields, digest: hash(encoded(record(CONTENT), fields)) });
  }

  /** Returns a copy of this message with the given signature. */
  signed(signature: Uint8Array): SbftViewChange {
    return new SbftViewChange({ ...this, signature });
  }
}

const SLOW = record({ view: u48, digest, aggregate: certificate });
const FAST = record({ view: u48, digest, share });

const SLOT: Field<SlotReport> = {
  write({ seq, slow, fast }, out) {
    out.u48(seq).u8((slow === null ? 0 : 1) + (fast === null ? 0 : 2));
    if (slow !== null) SLOW.write(slow, out);
    if (fast !== null) FAST.write(fast, out);
  },
  read(input, hash) {
    const seq = input.u48();
    const parts = input.u8();
    if (parts < 1 || parts > 3)
      throw new DecodeError("a slot's report must have a prepare certificate, a vote, or both");
    const slow = (parts & 1) === 0 ? null : SLOW.read(input, hash);
    return { seq, slow, fast: (parts & 2) === 0 ? null : FAST.read(input, hash) };
  },
};

/** The fields of a view change that its digest and its signature cover: all but the signature. */
const CONTENT = {
  view: u48,
  sender: u16,
  count: u48,
  anchor: nullable(ANCHOR),
  slots: list(SLOT, VIEW_CHANGE_SLOTS_MAX, SLOT_BYTES_MIN),
};

export const SBFT_VIEW_CHANGE: Field<SbftViewChange> = made(
  { ...CONTENT, signature: share },
  SbftViewChange.of,
);

/** Forwards another replica's view change, which its own signature authenticates. */
export interface SbftViewChangeForward extends Message {
  readonly viewChange: SbftViewChange;
}
export const SbftViewChangeForward: MessageClass<SbftViewChangeForward> = messageClass(
  "SbftViewChangeForward",
  MessageKind.SbftViewChangeForward,
  { viewChange: SBFT_VIEW_CHANGE },
);

/** A replica's durable state of view changes. It is written to the log and never sent. */
export interface SbftViewState extends Message {
  /** The replica's own view change for the view that it is in or is changing to. */
  readonly viewChange: SbftViewChange;
  /** The NewView of the last view that the replica entered; null for view 0. */
  readonly newView: PbftNewView | null;
}
export const SbftViewState: MessageClass<SbftViewState> = messageClass(
  "SbftViewState",
  MessageKind.SbftViewState,
  { viewChange: SBFT_VIEW_CHANGE, newView: nullable(PbftNewView.field) },
);
