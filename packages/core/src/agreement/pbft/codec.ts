import { REPLICAS_MAX } from "../../kernel/ids.ts";
import { ANCHOR } from "../../wire/anchor.ts";
import { LISTED_CERTIFICATE, VOTE } from "../../wire/common-codecs.ts";
import {
  codecOf,
  digest,
  encoded,
  list,
  made,
  messageOf,
  nullable,
  record,
  share,
  u16,
  u48,
} from "../../wire/fields.ts";
import { LIMITS } from "../../wire/limits.ts";
import { containedOf, type MessageTable, mergeTables } from "../../wire/message-table.ts";
import type { Signed } from "../../wire/messages.ts";
import { type Certificate, MessageKind } from "../../wire/messages.ts";
import { Reader, unlessMalformed } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { NEW_VIEW, UNTRUSTED_MESSAGES } from "../shared/untrusted/codec.ts";
import { VIEW_CHANGE_SLOTS_MAX } from "../shared/untrusted/messages.ts";
import {
  CommitStatement,
  DIGESTS_PER_SLOT_MAX,
  FetchStatement,
  PbftViewChange,
  PbftViewChangeForward,
  PbftViewState,
  type PrePrepared,
  PreparedCertificate,
} from "./messages.ts";

const SIGNED = record<Signed>({ signer: u16, signature: share });

const PREPARED = made(
  {
    view: u48,
    seq: u48,
    digest,
    extension: u48,
    certificate: share,
    votes: list(SIGNED, REPLICAS_MAX, 6),
  },
  (fields) => new PreparedCertificate(fields),
);

/** The fields of a view change that its digest and its signature cover: all but the signature. */
const VIEW_CHANGE_CONTENT = {
  view: u48,
  sender: u16,
  count: u48,
  anchor: nullable(ANCHOR),
  prepared: list(PREPARED, VIEW_CHANGE_SLOTS_MAX, 58),
  preprepared: list(
    record<PrePrepared>({ seq: u48, digest, view: u48 }),
    VIEW_CHANGE_SLOTS_MAX * DIGESTS_PER_SLOT_MAX,
    44,
  ),
};

const VIEW_CHANGE = made(
  { ...VIEW_CHANGE_CONTENT, signature: share },
  (fields) => new PbftViewChange(fields),
);

export function viewChangeContent(message: PbftViewChange): Uint8Array {
  return encoded(record(VIEW_CHANGE_CONTENT), message);
}

/** Encodes commit statements as evidence. The caller passes one per signer, in ascending order of signers. */
export function encodeStatements(statements: readonly CommitStatement[]): Uint8Array {
  const out = new Writer(4 + statements.length * 76).u32(statements.length);
  for (const { signer, view, signature } of statements) out.u16(signer).u48(view).bytes(signature);
  return out.finish();
}

/**
 * Decodes the statements that {@link encodeStatements} put into a certificate; null if they are malformed.
 */
export function decodeStatements(evidence: Certificate): readonly CommitStatement[] | null {
  const { seq, digest } = evidence;
  return unlessMalformed(() => {
    const input = new Reader(evidence.aggregate);
    const statements = Array.from({ length: input.count(REPLICAS_MAX, 12) }, () => {
      const [signer, view] = [input.u16(), input.u48()];
      const signature = input.bytes(LIMITS.shareBytesMax).slice();
      return new CommitStatement({ seq, digest, signer, view, signature });
    });
    input.end();
    return statements;
  });
}

/** Messages of PBFT. */
export const PBFT_MESSAGES: MessageTable = mergeTables(UNTRUSTED_MESSAGES, {
  [MessageKind.PbftPrepare]: {
    name: "PbftPrepare",
    ...VOTE,
    roles: ["vote"],
    fixedSize: true,
    votesNeeded: (faults) => faults.quorumBeside(1),
  },
  [MessageKind.PbftCommit]: {
    name: "PbftCommit",
    ...VOTE,
    roles: ["vote"],
    fixedSize: true,
    votesNeeded: (faults) => faults.quorum,
  },
  [MessageKind.PbftDecided]: { name: "PbftDecided", ...VOTE, log: "proof", fixedSize: true },
  [MessageKind.PbftEvidence]: { name: "PbftEvidence", ...LISTED_CERTIFICATE, evidence: "certificate" },
  [MessageKind.PbftPrepared]: { name: "PbftPrepared", ...codecOf(PREPARED) },
  [MessageKind.PbftViewChange]: {
    name: "PbftViewChange",
    ...codecOf(VIEW_CHANGE),
    roles: ["view-change"],
    leavesFor(message, from) {
      const { sender, view } = message as PbftViewChange;
      return sender === from ? view : null;
    },
    contains(message, instance) {
      const { prepared, anchor } = message as PbftViewChange;
      return containedOf(instance, ...prepared, anchor);
    },
  },
  [MessageKind.PbftViewChangeForward]: {
    name: "PbftViewChangeForward",
    ...messageOf({ viewChange: VIEW_CHANGE }, ({ viewChange }) => new PbftViewChangeForward(viewChange)),
    contains: (message, instance) => containedOf(instance, (message as PbftViewChangeForward).viewChange),
  },
  [MessageKind.CommitStatement]: {
    name: "CommitStatement",
    ...messageOf(
      { view: u48, seq: u48, digest, signer: u16, signature: share },
      (fields) => new CommitStatement(fields),
    ),
  },
  [MessageKind.FetchStatement]: FetchStatement.entry,
  [MessageKind.PbftViewState]: {
    name: "PbftViewState",
    log: "state",
    ...messageOf(
      { viewChange: VIEW_CHANGE, newView: nullable(NEW_VIEW) },
      ({ viewChange, newView }) => new PbftViewState(viewChange, newView),
    ),
  },
});
