import { UNTRUSTED_MESSAGES } from "@destiny/core/agreement/shared/untrusted/codec";
import { codecOf } from "@destiny/core/wire/fields";
import { LIMITS } from "@destiny/core/wire/limits";
import { CERTIFICATE, VOTE } from "@destiny/core/wire/peers/common-codecs";
import {
  containedOf,
  type MessageEntry,
  type MessageTable,
  mergeTables,
} from "@destiny/core/wire/peers/message-table";
import { Certificate, MessageKind } from "@destiny/core/wire/peers/messages";
import {
  SBFT_VIEW_CHANGE,
  SbftShare,
  type SbftViewChange,
  SbftViewChangeForward,
  SbftViewState,
  type SlotReport,
} from "./messages.ts";

const DECISION: Omit<MessageEntry, "name"> = {
  ...CERTIFICATE,
  log: "proof",
  evidence: "certificate",
  roles: ["proof"],
  fixedSize: true,
};

/** Messages of SBFT. */
export const SBFT_MESSAGES: MessageTable = mergeTables(UNTRUSTED_MESSAGES, {
  [MessageKind.SbftShare]: {
    name: "SbftShare",
    write(message, out) {
      const { view, seq, digest, fast, share } = message as SbftShare;
      out.u48(view).u48(seq).digest(digest).bytes(fast).bytes(share);
    },
    read: (_kind, input) =>
      new SbftShare({
        view: input.u48(),
        seq: input.u48(),
        digest: input.digest(),
        fast: input.bytes(LIMITS.shareBytesMax).slice(),
        share: input.bytes(LIMITS.shareBytesMax).slice(),
      }),
    roles: ["vote"],
  },
  // A prepare certificate does not decide a slot, so it is not evidence of a decision.
  [MessageKind.SbftPrepare]: { name: "SbftPrepare", ...CERTIFICATE, roles: ["proof"], fixedSize: true },
  [MessageKind.SbftCommitShare]: { name: "SbftCommitShare", ...VOTE, roles: ["vote"], fixedSize: true },
  [MessageKind.SbftFast]: { name: "SbftFast", ...DECISION },
  [MessageKind.SbftSlow]: { name: "SbftSlow", ...DECISION },
  [MessageKind.SbftViewChange]: {
    name: "SbftViewChange",
    ...codecOf(SBFT_VIEW_CHANGE),
    roles: ["view-change"],
    leavesFor(message, from) {
      const { sender, view } = message as SbftViewChange;
      return sender === from ? view : null;
    },
    contains(message, instance) {
      const { slots, anchor } = message as SbftViewChange;
      return containedOf(instance, ...slots.flatMap(preparedIn), anchor);
    },
  },
  [MessageKind.SbftViewChangeForward]: {
    ...SbftViewChangeForward.entry,
    contains: (message, instance) => containedOf(instance, (message as SbftViewChangeForward).viewChange),
  },
  [MessageKind.SbftViewState]: { ...SbftViewState.entry, log: "state" },
});

function preparedIn({ seq, slow }: SlotReport): readonly Certificate[] {
  return slow === null
    ? []
    : [new Certificate({ kind: MessageKind.SbftPrepare, seq, extension: 0, ...slow })];
}
