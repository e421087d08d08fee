// The requests of clients, the replies of replicas, and the transfers of attachments.
import * as transfers from "@destiny/client/attachments/transfer-messages";
import * as protocol from "@destiny/core/wire/clients/client-protocol";
import { decodeCursorResult, encodeCursorResult } from "@destiny/core/wire/clients/cursor-result";
import { decodeOutcome, encodeOutcome } from "@destiny/core/wire/clients/reply";
import { decodeCertificate, encodeCertificate } from "@destiny/core/wire/clients/user-certificate";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { canonical, decoder, lenient } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST, vector, vectorsIn } from "../samples.ts";

const ticket = { kind: "put", id: DIGEST, key: DIGEST, signature: bytes(64) } as const;

/** The parsers of this target. */
export const PARSERS: Parsers = {
  "client's message": canonical(
    (input) => protocol.decodeClientMessage(input, digestOf),
    protocol.encodeClientMessage,
    vectorsIn("wire/vectors/client-messages.json"),
  ),
  "replica's message": canonical(
    protocol.decodeReplicaMessage,
    protocol.encodeReplicaMessage,
    vectorsIn("wire/vectors/replica-messages.json"),
  ),
  outcome: lenient(decodeOutcome, encodeOutcome, [
    ...vectorsIn("wire/vectors/outcomes.json"),
    vector("user-certificates", "a stamped outcome"),
  ]),
  "result with a cursor": canonical(decodeCursorResult, encodeCursorResult, [
    { newestEvent: 7, result: bytes(3) },
  ]),
  "user's certificate": canonical(decodeCertificate, encodeCertificate, [
    vector("user-certificates", "certificate"),
  ]),
  "transfer request": canonical(transfers.decodeTransferRequest, transfers.encodeTransferRequest, [
    { ...ticket, first: 0, count: 1, onward: [1, 2], bytes: bytes(20) },
  ]),
  "transfer answer": canonical(
    transfers.decodeTransferAnswer,
    (answer) => transfers.encodeTransferAnswer(answer.status, answer.bytes),
    [transfers.encodeLackOfRoom()],
  ),
  "position of a refusal": decoder(
    (input) => transfers.positionOfRefusal(transfers.decodeTransferAnswer(input).bytes),
    [transfers.encodeRefusal("unknown", { seq: 4, entry: 1 })],
  ),
  "first lacking piece": lenient(transfers.decodeFirstLacking, transfers.encodeFirstLacking, [3]),
  "transfer frame": decoder(transfers.splitTransferFrame, [bytes(9)]),
};
