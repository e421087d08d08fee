import { VOTE } from "@destiny/core/wire/peers/common-codecs";
import type { MessageTable } from "@destiny/core/wire/peers/message-table";

/** Kinds of MirBFT's own messages on the wire and in the log. The range 128 to 143 is reserved for them. */
export const MirKind = {
  Echo: 128,
  Ready: 129,
} as const;

/**
 * Echo and ready votes, which make all correct replicas accept the same NewView for an epoch. A vote's view
 * is the epoch, and its digest is the NewView's digest. The log keeps the newest vote of each kind.
 */
export const MIR_MESSAGES: MessageTable = {
  [MirKind.Echo]: { name: "MirEcho", ...VOTE, log: "state", fixedSize: true },
  [MirKind.Ready]: { name: "MirReady", ...VOTE, log: "state", fixedSize: true },
};
