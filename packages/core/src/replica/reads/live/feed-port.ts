import type { Jobs } from "../../../effects/jobs.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import type { ExpectedCaller } from "../../../wire/clients/expected-caller.ts";
import {
  feedNameOf,
  type KeyAgreement,
  type Mac,
  MessageChain,
  offerDigest,
} from "../../../wire/clients/feed-keys.ts";
import {
  decodeFeedMessage,
  decodeFeedRequest,
  encodeOffer,
  encodePush,
  FEED_ITEMS_MAX,
  type FeedMessage,
  type Push,
} from "../../../wire/clients/live-messages.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import type { ClientRead } from "../../base/read-source.ts";
import type { Feed, Outlet } from "./feed.ts";
import { LIVE_LIMITS } from "./limits.ts";
import type { LiveFeeds } from "./live-feeds.ts";

const UNSIGNED = new Uint8Array(0);

interface FeedPortOptions {
  readonly hash: Hash;
  readonly jobs: Pick<Jobs, "certify">;
  readonly keyAgreement: KeyAgreement;
  /** Whether a query's outcome outside the order is as good as an ordered one. Otherwise hints only cause reads. */
  readonly mayVouch: boolean;
  /** Whether the key is the caller that it expects to be. A gateway can withhold a user's certificate. */
  actsAs(client: Digest, expected: ExpectedCaller | undefined): boolean;
}

/** Agrees on a key with each client that opens a feed, and passes the feed's messages on. */
export class FeedPort {
  readonly options: FeedPortOptions;
  readonly #feeds: LiveFeeds;
  readonly #bySerial = new Map<number, { readonly feed: Feed; readonly stream: Stream }>();
  readonly #byRead = new Map<ClientRead, Feed>();
  readonly #awaitingSignature: ((signature: Uint8Array) => void)[] = [];
  #signature: Uint8Array | undefined;
  #lastSerial = 0;

  constructor(feeds: LiveFeeds, options: FeedPortOptions) {
    this.#feeds = feeds;
    this.options = options;
  }

  open(read: ClientRead): void {
    const { keyAgreement, hash, actsAs } = this.options;
    const { client, push } = read;
    if (push === undefined) return read.reply(ReadRefusal.Unsupported);
    const request = unlessMalformed(() => decodeFeedRequest(read.request));
    this.#lastSerial += 1;
    const serial = this.#lastSerial;
    const mac =
      request && keyAgreement.macWith(request.publicKey, client, feedNameOf(read.request, serial, hash));
    if (request === null || mac === null) return read.reply(ReadRefusal.Malformed);

    const stream = new Stream(mac, push, (reason) => {
      this.#bySerial.delete(serial);
      this.#byRead.delete(read);
      read.reply(reason);
    });
    const feed = this.#feeds.open(client, stream);
    if (typeof feed === "number") return read.reply(feed);
    if (!actsAs(client, request.expected)) return this.#feeds.end(feed, ReadRefusal.Unavailable);
    this.#bySerial.set(serial, { feed, stream });
    this.#byRead.set(read, feed);
    this.withSignature((signature) => {
      const offer = {
        publicKey: keyAgreement.publicKey,
        signature,
        serial,
        isCrowded: this.#feeds.isCrowded,
      };
      push({ head: encodeOffer(offer), bodies: [] });
    });
  }

  /** Takes a client's message for the feed with this serial number. */
  receive(client: Digest, serial: number, signed: Uint8Array): void {
    const { feed, stream } = this.#bySerial.get(serial) ?? {};
    if (stream === undefined || feed?.client !== client) return;
    const message = stream.receive(signed);
    if (message === null) return this.#feeds.end(feed, ReadRefusal.Malformed);
    feed.carriesOutcomes = message.carriesOutcomes;
    this.#feeds.change(feed, message.changes);
  }

  /** Ends the feed that this read has opened, if there is one. */
  cancel(read: ClientRead): void {
    const feed = this.#byRead.get(read);
    if (feed !== undefined) this.#feeds.end(feed, ReadRefusal.Nothing);
  }

  /** Gives the signature over this run's public key, which is made once. */
  withSignature(then: (signature: Uint8Array) => void): void {
    const { keyAgreement, jobs, hash, mayVouch } = this.options;
    if (!mayVouch || this.#signature !== undefined) return then(this.#signature ?? UNSIGNED);
    if (this.#awaitingSignature.push(then) > 1) return;
    jobs.certify({ type: "vouch", digest: offerDigest(keyAgreement.publicKey, hash) }, (result) => {
      if (result.type === "certified") this.#signature = result.certificate;
      for (const waiting of this.#awaitingSignature.splice(0)) waiting(this.#signature ?? UNSIGNED);
    });
  }
}

/** The authenticated messages of one feed, and its window. */
class Stream implements Outlet {
  readonly hintsMax = FEED_ITEMS_MAX;
  readonly waitsLong = true;
  readonly end: Outlet["end"];
  readonly #push: NonNullable<ClientRead["push"]>;
  readonly #sent: MessageChain;
  readonly #received: MessageChain;
  /** The sizes of the pushes that the client has not acknowledged, oldest first. */
  readonly #unread: number[] = [];
  unreadBytes = 0;
  /** What was pushed since the last request for an acknowledgement. */
  #unaskedBytes = 0;

  constructor(mac: Mac, push: NonNullable<ClientRead["push"]>, end: Outlet["end"]) {
    this.#sent = new MessageChain(mac, "replica");
    this.#received = new MessageChain(mac, "client");
    this.#push = push;
    this.end = end;
  }

  /** A client's first message shows that it has the offer. */
  get isReady(): boolean {
    return this.unreadBytes < LIVE_LIMITS.windowBytes && this.#received.count > 0;
  }

  prepare(push: Push, isFrequent: boolean): () => void {
    const { windowBytes, pushBytesMin, frequentPushBytesMin } = LIVE_LIMITS;
    const size = Math.max(sizeOfPieces(push), isFrequent ? frequentPushBytesMin : pushBytesMin);
    const wantsAcknowledgement = this.#unaskedBytes + size >= windowBytes / 2;
    this.#unaskedBytes = wantsAcknowledgement ? 0 : this.#unaskedBytes + size;
    const { head, bodies } = encodePush(push, { handled: this.#received.count, wantsAcknowledgement });
    const frame = { head: this.#sent.sign(head), bodies };
    this.#unread.push(size);
    this.unreadBytes += size;
    return () => this.#push(frame);
  }

  /** Null unless this is the client's next message. */
  receive(signed: Uint8Array): FeedMessage | null {
    const bytes = this.#received.verify(signed);
    const message = bytes && unlessMalformed(() => decodeFeedMessage(bytes));
    if (message === null) return null;
    const stillUnread = Math.max(0, this.#sent.count - message.received);
    while (this.#unread.length > stillUnread) this.unreadBytes -= this.#unread.shift() ?? 0;
    return message;
  }
}

function sizeOfPieces({ hints }: Push): number {
  let size = 0;
  for (const { pieces } of hints) for (const { bytes } of pieces) size += bytes.length;
  return size;
}
