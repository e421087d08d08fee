import type { Digest, ReplicaId, SequenceNumber, View } from "../../../kernel/ids.ts";
import type { Anchor } from "../../../wire/anchor.ts";
import { digest, u16, u48 } from "../../../wire/fields.ts";
import { type MessageClass, messageClass } from "../../../wire/message-class.ts";
import { type Message, MessageKind } from "../../../wire/messages.ts";

/**
 * Maximum number of slots that one view change reports: a window, plus the distance by which the sender's low
 * watermark may lag behind its newest stable checkpoint.
 */
export const VIEW_CHANGE_SLOTS_MAX = 1024;

/** Identifies a view change by its sender and its digest. */
export interface ViewChangeName {
  readonly sender: ReplicaId;
  readonly digest: Digest;
}

/** Tells the new primary that this replica has also received and authenticated a view change. */
export interface PbftViewChangeAck extends Message {
  readonly view: View;
  /** The sender of the acknowledged view change. */
  readonly sender: ReplicaId;
  readonly digest: Digest;
}
export const PbftViewChangeAck: MessageClass<PbftViewChangeAck> = messageClass(
  "PbftViewChangeAck",
  MessageKind.PbftViewChangeAck,
  { view: u48, sender: u16, digest },
);

/** The digest that a new view proposes for one slot, with the new primary's signature over that header. */
export interface Selection {
  readonly seq: SequenceNumber;
  readonly digest: Digest;
  readonly certificate: Uint8Array;
}

/**
 * The new primary starts a view. The message names the view changes that it is based on and the proposals
 * that follow from them. It is signed, so that other replicas can forward it.
 */
export class PbftNewView implements Message {
  readonly kind: MessageKind = MessageKind.PbftNewView;
  readonly view: View;
  /** The view changes on which the view is based, in ascending order of senders (`V` in PBFT). */
  readonly changes: readonly ViewChangeName[];
  /** The newest stable checkpoint among those view changes; null if they have none. */
  readonly anchor: Anchor | null;
  /** One proposal for each slot above the checkpoint, up to the highest prepared slot (`X` in PBFT). */
  readonly selections: readonly Selection[];
  /** The number of view changes that determines the length of the probation (`nvCount` in dqbft.md 4.2). */
  readonly count: number;
  /** The extension that every header of this view carries: the last slot of the view's probation. */
  readonly extension: number;
  readonly signature: Uint8Array;

  constructor(fields: Omit<PbftNewView, "kind">) {
    this.view = fields.view;
    this.changes = fields.changes;
    this.anchor = fields.anchor;
    this.selections = fields.selections;
    this.count = fields.count;
    this.extension = fields.extension;
    this.signature = fields.signature;
  }
}

/**
 * Asks peers for the view changes that a NewView names and that the sender lacks. PBFT's status message lists
 * the view changes that are present instead (`vcHave` in pbft.md 2).
 */
export class PbftStatus implements Message {
  readonly kind: MessageKind = MessageKind.PbftStatus;
  readonly view: View;
  readonly wanted: readonly ViewChangeName[];

  constructor(view: View, wanted: readonly ViewChangeName[]) {
    this.view = view;
    this.wanted = wanted;
  }
}
