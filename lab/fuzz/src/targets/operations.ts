// The operations that replicas execute for every service, and their results.
import {
  decodeKeyedCommand,
  encodeKeyedCommand,
} from "@destiny/core/replica/state/idempotency/keyed-command";
import { decodeNote, encodeNote, isNote } from "@destiny/core/replica/state/idempotency/note";
import {
  decodeFailureRequest,
  encodeFailureRequest,
} from "@destiny/core/service/interface/failure-operation";
import { decodeOperation, encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import * as attachments from "@destiny/core/wire/attachments";
import * as messages from "@destiny/core/wire/clients/outgoing-messages";
import { Request } from "@destiny/core/wire/clients/request";
import * as users from "@destiny/core/wire/clients/user-operations";
import { encodeReadmission, Readmission, readmissionOf } from "@destiny/core/wire/members/readmission";
import { readyFields, readyOf } from "@destiny/core/wire/members/ready";
import { encodeReconfiguration, reconfigurationOf } from "@destiny/core/wire/members/reconfiguration";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { canonical, decoder, lenient } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST, vectorsIn } from "../samples.ts";

const ready = readyFields(DIGEST, { epoch: 1, serial: 2, change: DIGEST });

/** A parser of a request's only operation. */
function inRequest<Value>(read: (request: Request) => Value): (operation: Uint8Array) => Value {
  return (operation) =>
    read(Request.create({ ...ready, operations: [operation] }, digestOf, () => bytes(64)));
}

const subsystem = {
  bootEpoch: 2,
  tier: 1,
  identityKey: bytes(32),
  shareKey: bytes(96),
  shareProof: bytes(48),
  attestation: bytes(64),
} as const;
const change = { epoch: 1, serial: 2, description: bytes(9), required: [DIGEST] };
const keyed = { key: bytes(16), keepSeconds: 60, notAfter: 9, fingerprint: bytes(16), body: bytes(4) };

/** The parsers of this target. */
export const PARSERS: Parsers = {
  operation: canonical(decodeOperation, ({ kind, body }) => encodeOperation(kind, body), [
    { kind: OperationKind.Command, body: bytes(3) },
  ]),
  "keyed command": lenient(decodeKeyedCommand, encodeKeyedCommand, [
    { ...keyed, former: [{ identity: DIGEST, key: bytes(16) }], asksPosition: true },
  ]),
  note: canonical((input) => (isNote(input) ? decodeNote(input) : null), encodeNote, [
    { key: bytes(16), roles: ["buyer"], content: bytes(4) },
  ]),
  "users' operation": canonical(
    (input) => (input[0] === users.USERS_KIND ? users.decodeUserOperation(input) : null),
    users.encodeUserOperation,
    vectorsIn("wire/vectors/user-operations.json"),
  ),
  "issuer's status": lenient(users.decodeIssuerStatus, users.encodeIssuerStatus, [
    { keys: 2, isRevoked: true, revokedUsers: 1 },
  ]),
  "key's holder": lenient(users.decodeKeyHolder, users.encodeKeyHolder, [
    "ada",
    { organisation: "acme", user: "ada", roles: ["buyer"] },
  ]),
  "request about failures": lenient(decodeFailureRequest, encodeFailureRequest, [
    { action: "list", source: "job-7", after: "failure-3" },
    { action: "repeat", id: "failure-17" },
  ]),
  "operation on messages": lenient(messages.decodeMessageOperation, messages.encodeMessageOperation, [
    { type: "page", channel: "erp", after: 7, countMax: 64 },
    { type: "acknowledge", channel: "erp", number: 7, answer: bytes(4) },
  ]),
  "summary of messages": canonical(messages.decodeMessageSummary, messages.encodeMessageSummary, [
    { organisation: "acme", isHeld: true, channels: [{ channel: "erp", count: 2, last: 7 }] },
  ]),
  "page of messages": canonical(messages.decodeMessagePage, messages.encodeMessagePage, [
    [{ number: 7, id: DIGEST, sentAt: 9, version: "1", answerCommand: "booked", body: bytes(4) }],
  ]),
  announcement: lenient(attachments.decodeAnnouncement, attachments.encodeAnnouncement, [
    { id: DIGEST, size: 100, type: "image/png" },
  ]),
  "upload's status": canonical(attachments.decodeUploadStatus, attachments.encodeUploadStatus, [
    { state: "taken", holders: [0, 2] },
  ]),
  readmission: canonical(inRequest(readmissionOf), encodeReadmission, [new Readmission(1, 1, subsystem)]),
  "change of members": canonical(inRequest(reconfigurationOf), encodeReconfiguration, [
    { change, digest: DIGEST, approvals: [] },
  ]),
  ready: decoder(inRequest(readyOf), ready.operations),
};
