import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import type { Mac } from "../../../wire/clients/feed-keys.ts";
import type { FeedChange, Push } from "../../../wire/clients/live-messages.ts";
import {
  decodeLiveRequest,
  decodePushRequest,
  encodeLiveAnswer,
  encodePushAnswer,
  weightOf,
} from "../../../wire/clients/previous-feed-messages.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import { type ClientRead, ReadTopic } from "../../base/read-source.ts";
import type { Feed, Outlet } from "./feed.ts";
import type { FeedPort } from "./feed-port.ts";
import type { LiveFeeds } from "./live-feeds.ts";

/** Such a client acknowledges only after up to half of this weight. */
const WINDOW = 262_144;

/** Translates the reads with the topics `Live` and `Push`, by which clients of 0.9.0 keep their feeds. */
export class PreviousFeeds {
  readonly #feeds: LiveFeeds;
  readonly #port: FeedPort;
  /** By the client's key and its name for the feed. */
  readonly #byName = new Map<string, { readonly feed: Feed; readonly answers: Answers }>();
  readonly #names = new WeakMap<ClientRead, string>();

  constructor(feeds: LiveFeeds, port: FeedPort) {
    this.#feeds = feeds;
    this.#port = port;
  }

  open(read: ClientRead): void {
    if (read.topic === ReadTopic.Push) return this.#openPush(read);
    const request = unlessMalformed(() => decodeLiveRequest(read.request));
    if (request === null) return read.reply(ReadRefusal.Malformed);
    const name = read.client + request.feed;
    const known = this.#byName.get(name);
    if (known === undefined && request.answered === 0) this.#begin(name, read);
    else if (known !== undefined && request.changes.length > 0) {
      known.answers.note(request.changes);
      this.#feeds.change(known.feed, request.changes);
      read.reply(this.#byName.has(name) ? encodeLiveAnswer([]) : ReadRefusal.Busy);
    } else if (known?.answers.count === request.answered && known.answers.wait === undefined)
      this.#wait(name, read);
    else read.reply(ReadRefusal.Unavailable);
  }

  /** Ends the feed for which this read waits, if there is one. */
  cancel(read: ClientRead): void {
    const known = this.#byName.get(this.#names.get(read) ?? "");
    if (known?.answers.wait === read) this.#feeds.end(known.feed, ReadRefusal.Nothing);
  }

  #begin(name: string, read: ClientRead): void {
    const answers = new Answers(() => this.#byName.delete(name));
    const feed = this.#feeds.open(read.client, answers);
    if (typeof feed === "number") return read.reply(feed);
    this.#byName.set(name, { feed, answers });
    this.#port.withSignature((signature) => {
      const offer = Uint8Array.of(...this.#port.options.keyAgreement.publicKey, ...signature);
      read.reply(encodeLiveAnswer([], offer));
    });
  }

  #openPush(read: ClientRead): void {
    const request = unlessMalformed(() => decodePushRequest(read.request));
    if (request === null) return read.reply(ReadRefusal.Malformed);
    const { keyAgreement, actsAs, mayVouch } = this.#port.options;
    const name = read.client + request.feed;
    const { feed, answers } = this.#byName.get(name) ?? {};
    if (feed === undefined || answers === undefined || !mayVouch) return read.reply(ReadRefusal.Unavailable);
    if (answers.mac !== null) {
      answers.acknowledge(request.received);
      feed.carriesOutcomes = request.carriesOutcomes;
      read.reply(ReadRefusal.Nothing);
      return this.#feeds.change(feed, []);
    }
    if (answers.wait !== undefined || !actsAs(read.client, request.expected))
      return read.reply(ReadRefusal.Unavailable);
    answers.mac = keyAgreement.macWith(request.publicKey, read.client, request.feed);
    if (answers.mac === null) return read.reply(ReadRefusal.Malformed);
    feed.carriesOutcomes = request.carriesOutcomes;
    this.#wait(name, read);
  }

  #wait(name: string, read: ClientRead): void {
    const { feed, answers } = this.#byName.get(name) as { feed: Feed; answers: Answers };
    answers.wait = read;
    this.#names.set(read, name);
    this.#feeds.change(feed, []);
  }
}

/** Sends pushes as answers: all to one read if a key is agreed, and otherwise each to a read of its own. */
class Answers implements Outlet {
  readonly hintsMax = 64;
  wait: ClientRead | undefined;
  mac: Mac | null = null;
  /** The answers without a key, of which the first has opened the feed. */
  count = 1;
  readonly #onEnd: () => void;
  /** The queries without a hint so far. The client reads their first outcomes. */
  readonly #unhinted = new Set<number>();
  #sent = 0;
  #received = 0;

  constructor(onEnd: () => void) {
    this.#onEnd = onEnd;
  }

  get isReady(): boolean {
    return this.wait !== undefined && this.unreadBytes < WINDOW;
  }

  get unreadBytes(): number {
    return this.#sent - this.#received;
  }

  get waitsLong(): boolean {
    return this.mac !== null;
  }

  note(changes: readonly FeedChange[]): void {
    for (const { type, id } of changes) {
      if (type === "add") this.#unhinted.add(id);
      else this.#unhinted.delete(id);
    }
  }

  acknowledge(received: number): void {
    this.#received = Math.min(Math.max(this.#received, received), this.#sent);
  }

  prepare(push: Push): () => void {
    const { wait, mac } = this;
    if (mac === null) {
      this.wait = undefined;
      this.count += 1;
      return () => wait?.reply(encodeLiveAnswer(push.hints));
    }
    const hints = push.hints.map((hint) => (this.#unhinted.delete(hint.id) ? { ...hint, pieces: [] } : hint));
    const answer = encodePushAnswer({ ...push, hints }, this.#sent, mac);
    this.#sent += weightOf(answer);
    return () => wait?.reply(answer);
  }

  end(reason: ReadRefusal): void {
    this.#onEnd();
    this.wait?.reply(reason);
  }
}
