// Reads outside the order: their questions and answers, the feeds of live queries, and pushes.
import * as changes from "@destiny/core/replica/state/events/change-questions";
import * as events from "@destiny/core/replica/state/events/event-questions";
import * as reads from "@destiny/core/wire/clients/client-reads";
import * as live from "@destiny/core/wire/clients/live-messages";
import * as pushes from "@destiny/core/wire/clients/push-messages";
import * as bundles from "@destiny/core/wire/clients/unanimous-reads";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { canonical, lenient } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes, DIGEST, vector, vectorsIn } from "../samples.ts";

/** Every push is authentic, as those of a lying replica are. */
const mac: pushes.Mac = () => DIGEST;

function readPush(input: Uint8Array): pushes.Push | null {
  const parts = new Reader(input);
  const question = parts.bytes(input.length);
  const answer = parts.raw(parts.remaining);
  return pushes.decodePush({ question, answer, certificate: Buffer.from(DIGEST) }, 0, mac);
}

function writePush(push: pushes.Push): Uint8Array {
  const { question, answer } = pushes.encodePush(push, 0, mac);
  return new Writer(256).bytes(question).raw(answer).finish();
}

const hint = { id: 1, digest: DIGEST };
const expected = { caller: DIGEST, issuedAt: 1_800_000_000_000 };
const pushRequest = { feed: DIGEST, publicKey: bytes(32), received: 5, wantsOutcomes: true };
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
    { feed: DIGEST, answered: 2, changes: [{ id: 1, operation: bytes(5) }], waitsLong: true },
  ]),
  hints: canonical(live.decodeHints, live.encodeHints, [[hint, hint]]),
  "push request": lenient(pushes.decodePushRequest, pushes.encodePushRequest, [
    pushRequest,
    { ...pushRequest, expected },
  ]),
  push: lenient(readPush, writePush, [
    { isCrowded: true, hints: [{ ...hint, seq: 9, entry: 1, patienceSeconds: 5, outcome: bytes(4) }] },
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
