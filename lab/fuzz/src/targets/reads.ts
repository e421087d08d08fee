// Reads outside the order: their questions and answers, the feeds of live queries, and pushes.
import * as changes from "@destiny/core/replica/state/events/change-questions";
import * as events from "@destiny/core/replica/state/events/event-questions";
import * as reads from "@destiny/core/wire/clients/client-reads";
import * as live from "@destiny/core/wire/clients/live-messages";
import * as previous from "@destiny/core/wire/clients/previous-feed-messages";
import * as bundles from "@destiny/core/wire/clients/unanimous-reads";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { canonical, decoder, lenient } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST, vector, vectorsIn } from "../samples.ts";

function readPush(input: Uint8Array): live.CountedPush | null {
  const reply = reads.decodeReadReply(input);
  return reply !== null && "push" in reply ? live.decodePush(reply.push) : null;
}

function writePush(push: live.CountedPush): Uint8Array {
  return reads.encodeReadReply({ client: DIGEST, id: 1, push: live.encodePush(push, push) });
}

const hint = { id: 1, digest: DIGEST, seq: 9, entry: 1, syncNumber: 2, patienceSeconds: 5 };
const feedRequest = { publicKey: bytes(32), number: 5 };
const expected = { caller: DIGEST, issuedAt: 1_800_000_000_000 };
const feedChanges: live.FeedChange[] = [
  { type: "add", id: 1, syncNumber: 1, operations: [bytes(5), bytes(3)], held: [DIGEST] },
  { type: "sync", id: 1, syncNumber: 2 },
  { type: "remove", id: 1 },
];
const filter = { key: bytes(2), isPrefix: true };
const event = { type: "bid", key: bytes(2), data: bytes(3) };

/** The parsers of this target. */
export const PARSERS: Parsers = {
  read: canonical(
    (input) => (reads.isReadMessage(input) ? reads.decodeReadMessage(input) : null),
    reads.encodeReadMessage,
    vectorsIn("wire/vectors/read-messages.json"),
  ),
  "reply to a read": canonical(
    reads.decodeReadReply,
    reads.encodeReadReply,
    vectorsIn("wire/vectors/read-replies.json"),
  ),
  bundle: canonical(bundles.decodeBundle, bundles.encodeBundle, vectorsIn("wire/vectors/bundles.json")),
  "answer to a bundle": canonical(
    (input) => bundles.decodeBundleAnswer(input, digestOf),
    bundles.encodeBundleAnswer,
    vectorsIn("wire/vectors/bundle-answers.json"),
  ),
  "feed request": canonical(live.decodeFeedRequest, live.encodeFeedRequest, [
    feedRequest,
    { ...feedRequest, expected },
  ]),
  "feed offer": canonical(live.decodeOffer, live.encodeOffer, [
    { publicKey: bytes(32), signature: bytes(64), serial: 3, isCrowded: true },
  ]),
  "feed message": canonical(live.decodeFeedMessage, live.encodeFeedMessage, [
    { received: 4, carriesOutcomes: true, changes: feedChanges },
  ]),
  push: lenient(readPush, writePush, [
    {
      handled: 2,
      wantsAcknowledgement: true,
      isCrowded: true,
      barrier: [7],
      hints: [{ ...hint, pieces: [{ index: 1, bytes: bytes(4) }] }],
    },
  ]),
  "feed request of 0.9.0": decoder(previous.decodeLiveRequest, [
    new Writer().digest(DIGEST).u48(1).u48(1).bytes(bytes(5)).finish(),
  ]),
  "push request of 0.9.0": decoder(previous.decodePushRequest, [
    new Writer().digest(DIGEST).raw(bytes(32)).u48(5).u8(1).finish(),
  ]),
  "event request": canonical(events.decodeEventRequest, events.encodeEventRequest, [
    vector("event-answers", "request"),
    vector("event-answers", "request for facts"),
  ]),
  "event question": canonical(
    events.decodeEventQuestion,
    events.encodeEventQuestion,
    vectorsIn("wire/vectors/event-questions.json"),
  ),
  "facts of the log": canonical(events.decodeLogFacts, events.encodeLogFacts, [
    vector("event-answers", "facts"),
  ]),
  event: canonical(events.decodeEvent, events.encodeEvent, [event, { ...event, readers: ["ada"] }]),
  "page of events": lenient(
    (input) => new Map(events.decodeEventPage(input).map((each) => [each.number, each])),
    (page) => events.encodeEventPage(new Map([...page].map(([at, each]) => [at, events.encodeEvent(each)]))),
    [vector("event-answers", "page")],
  ),
  "change request": canonical(changes.decodeChangeRequest, changes.encodeChangeRequest, [
    { filter, withValues: true, after: 3, wanted: 5 },
  ]),
  "change question": canonical(changes.decodeChangeQuestion, changes.encodeChangeQuestion, [
    { filter, withValues: true, after: 3, last: 5, through: 6 },
  ]),
};
