import { REPLICAS_MAX } from "../../../kernel/ids.ts";
import { ANCHOR } from "../../../wire/anchor.ts";
import { PROPOSAL } from "../../../wire/common-codecs.ts";
import {
  codecOf,
  digest,
  encoded,
  type Field,
  list,
  made,
  messageOf,
  nullable,
  record,
  share,
  u16,
  u48,
} from "../../../wire/fields.ts";
import { containedOf, type MessageTable } from "../../../wire/message-table.ts";
import { MessageKind, type Proposal } from "../../../wire/messages.ts";
import {
  PbftNewView,
  PbftStatus,
  PbftViewChangeAck,
  type Selection,
  VIEW_CHANGE_SLOTS_MAX,
  type ViewChangeName,
} from "./messages.ts";

const NAMES = list(record<ViewChangeName>({ sender: u16, digest }), REPLICAS_MAX, 34);

/** The fields of a NewView that its signature covers. */
const NEW_VIEW_CONTENT = {
  view: u48,
  count: u48,
  extension: u48,
  anchor: nullable(ANCHOR),
  changes: NAMES,
  selections: list(record<Selection>({ seq: u48, digest, certificate: share }), VIEW_CHANGE_SLOTS_MAX, 42),
};

/** The encoding of a NewView, used both for the message and inside log records. */
export const NEW_VIEW: Field<PbftNewView> = made(
  { ...NEW_VIEW_CONTENT, signature: share },
  (fields) => new PbftNewView(fields),
);

export function newViewContent(message: PbftNewView): Uint8Array {
  return encoded(record(NEW_VIEW_CONTENT), message);
}

/** The messages that PBFT and SBFT, the protocols without trusted subsystems, have in common. */
export const UNTRUSTED_MESSAGES: MessageTable = {
  [MessageKind.PrePrepare]: {
    name: "PrePrepare",
    ...PROPOSAL,
    log: "value",
    evidence: "header",
    roles: ["proposal"],
    contains: (message) => (message as Proposal).evidence,
  },
  [MessageKind.PbftViewChangeAck]: { ...PbftViewChangeAck.entry, fixedSize: true, roles: ["view-change"] },
  [MessageKind.PbftNewView]: {
    name: "PbftNewView",
    ...codecOf(NEW_VIEW),
    roles: ["new-view"],
    contains: (message, instance) => containedOf(instance, (message as PbftNewView).anchor),
  },
  [MessageKind.PbftStatus]: {
    name: "PbftStatus",
    ...messageOf({ view: u48, wanted: NAMES }, ({ view, wanted }) => new PbftStatus(view, wanted)),
    limited: true,
  },
};
