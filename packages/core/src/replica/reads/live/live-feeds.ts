import type { Jobs } from "../../../effects/jobs.ts";
import type { Outbox, Port } from "../../../effects/port.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { type Callers, Rooms } from "../../../wire/clients/accounts.ts";
import { type CertifiedRead, ReadRefusal } from "../../../wire/clients/client-reads.ts";
import type { ExpectedCaller } from "../../../wire/clients/expected-caller.ts";
import { decodeFeedRequest, encodeWaitAnswer, type FeedChange } from "../../../wire/clients/live-messages.ts";
import { decodePushRequest, type KeyAgreement, offerDigest } from "../../../wire/clients/push-messages.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import type { OrderPosition } from "../../base/order-position.ts";
import { TICK_MICROS } from "../../base/read-budget.ts";
import { type ClientRead, ReadTopic } from "../../base/read-source.ts";
import { LIVE_TIMER, PUSH_TIMER } from "../../base/root-timers.ts";
import type { Caller } from "../../execution/invocation/caller-reads.ts";
import { Feed, type FeedQuery, Update } from "./feed.ts";
import { LIVE_LIMITS, LIVE_MEMORY } from "./limits.ts";
import { type Audience, LiveRuns } from "./live-runs.ts";
import type { SlotRange } from "./run-schedule.ts";
import { type SharedResult, type SharedResults, subjectOf } from "./shared-results.ts";
import type { WatcherCount } from "./watcher-counts.ts";

const NONE = new Uint8Array(0);
const EMPTY_ANSWER = { question: NONE, answer: NONE, certificate: NONE };
/** The interval at which all feeds are checked for their time limits. */
const SWEEP_TICKS = 20;
/** Another replica's common slots may be twice as rare, and each period is up to twice its interval. */
const PATIENCE_INTERVALS = 8;

interface LiveFeedsOptions extends Callers {
  readonly results: SharedResults;
  readonly hash: Hash;
  readonly outbox: Outbox;
  readonly port: Pick<Port, "setTimer">;
  readonly jobs: Pick<Jobs, "certify">;
  /** Without it, the replica offers no pushes. */
  readonly keyAgreement: KeyAgreement | undefined;
  /** Null unless this key's queries may run outside the order. */
  readerOf(client: Digest): Caller | null;
  /** Whether the key is the caller that it expects to be. A gateway can withhold a user's certificate. */
  actsAs(client: Digest, expected: ExpectedCaller | undefined): boolean;
  /** Whether the replica is current. A client takes an open feed as proof of that, so there is none otherwise. */
  isServing(): boolean;
  position(): OrderPosition;
  slots(): SlotRange;
}

/**
 * Tells clients when the outcomes of their live queries change (docs/design.md#live-queries). Without feeds there is no
 * timer.
 */
export class LiveFeeds {
  readonly #options: LiveFeedsOptions;
  readonly #runs: LiveRuns<FeedQuery>;
  readonly #feeds = new Map<string, Feed>();
  readonly #waits = new Map<ClientRead, Feed>();
  /** The feeds whose answers are due, in the order of their turns. */
  readonly #unanswered = new Set<Feed>();
  readonly #memory = new Rooms(LIVE_MEMORY);
  readonly #outcomeMemory = new Rooms(LIVE_MEMORY);
  /** The keys whose validity or roles have changed during an entry. */
  readonly #changedKeys = new Set<Digest>();
  /** The public key for pushes with this replica's signature, once that is made. */
  #offer: Uint8Array | undefined;
  #ticks = 0;
  #lastSlot = 0;
  #isTicking = false;
  #isPausing = false;

  constructor(options: LiveFeedsOptions) {
    this.#options = options;
    this.#runs = new LiveRuns({
      results: options.results,
      callerOf: options.readerOf,
      onRefused: ({ feed }) => this.#refuse(feed),
      onChanged: (watchers, result, intervalTicks) => this.#onChanged(watchers, result, intervalTicks),
    });
  }

  get audiences(): Iterable<Audience> {
    return this.#runs.audiences;
  }

  get counts(): WatcherCount[] {
    return this.#runs.counts;
  }

  open(read: ClientRead): void {
    if (this.#options.readerOf(read.client) === null) return read.reply(ReadRefusal.Forbidden);
    if (!this.#options.isServing()) return read.reply(ReadRefusal.Unavailable);
    if (read.topic === ReadTopic.Push) return this.#openPush(read);
    const request = unlessMalformed(() => decodeFeedRequest(read.request));
    if (request === null) return read.reply(ReadRefusal.Malformed);

    const name = read.client + request.feed;
    const feed = this.#feeds.get(name);
    if (feed === undefined && request.answered === 0) this.#begin(name, read);
    else if (feed !== undefined && request.changes.length > 0) this.#change(feed, request.changes, read);
    else if (feed?.answered === request.answered && feed.wait === undefined)
      this.#wait(feed, read, request.waitsLong === true);
    else read.reply(ReadRefusal.Unavailable);
  }

  /** Ends the feed for which this read waits, if there is one. */
  cancel(read: ClientRead): void {
    const feed = this.#waits.get(read);
    if (feed !== undefined) this.#end(feed);
  }

  /** Has the feeds of a key begin anew, because its caller has changed. A state transfer (null) may change any. */
  onKeyChanged(key: Digest | null): void {
    if (key === null) for (const { client } of this.#feeds.values()) this.#changedKeys.add(client);
    else if (this.#feeds.size > 0) this.#changedKeys.add(key);
  }

  /** Runs some outdated queries, and sends some answers. Must be called between entries, and at the end of each slot. */
  proceed(): void {
    if (this.#changedKeys.size > 0) this.#endChanged();
    if (this.#feeds.size === 0 || !this.#options.isServing()) return;
    const slots = this.#options.slots();
    // The runs for which a slot is a common one cannot wait for the end of a pause.
    if (this.#isPausing && slots.last === this.#lastSlot) return;
    this.#lastSlot = slots.last;
    const hasMoreRuns = this.#runs.runDue(slots);
    if (this.#isPausing) return;
    if (this.#unanswered.size > 0) this.#answerSome();
    this.#isPausing = hasMoreRuns || this.#unanswered.size > 0;
    if (this.#isPausing) this.#options.port.setTimer(PUSH_TIMER, LIVE_LIMITS.pauseMicros);
  }

  /** Called when `PUSH_TIMER` expires, which has left the replica to its other work. */
  endPause(): void {
    this.#isPausing = false;
  }

  tick(): void {
    this.#isTicking = false;
    this.#ticks += 1;
    this.#runs.tick();
    for (const feed of this.#ticks % SWEEP_TICKS === 0 ? this.#feeds.values() : []) this.#review(feed);
    if (this.#feeds.size > 0 || !this.#runs.isIdle) this.#setTimer();
  }

  #answerSome(): void {
    const answers: [wait: ClientRead, answer: CertifiedRead][] = [];
    for (const feed of this.#unanswered) {
      if (answers.length === LIVE_LIMITS.answersAtOnce) break;
      this.#unanswered.delete(feed);
      if (this.#options.readerOf(feed.client) === null) this.#refuse(feed);
      else if (feed.isReady) answers.push([feed.wait as ClientRead, this.#takeAnswer(feed)]);
    }
    const deliver = (): void => {
      for (const [wait, answer] of answers) wait.reply(answer);
    };
    // The state may rest on an own vote that is not durable yet, so hints wait like a reply.
    if (answers.length > 0) this.#options.outbox.push({ type: "answer", deliver });
  }

  #review(feed: Feed): void {
    const age = this.#ticks - feed.since;
    const { waitTicks, longWaitTicks, abandonedTicks, unreadTicks } = LIVE_LIMITS;
    if (!this.#options.isServing()) this.#refuse(feed);
    else if (!feed.isReady) {
      if (age >= (feed.stream === undefined ? abandonedTicks : unreadTicks)) this.#refuse(feed);
    } else if (age >= (feed.waitsLong ? longWaitTicks : waitTicks)) {
      // An answer without hints shows the client that its feed works.
      this.#unanswered.add(feed);
    }
  }

  #endChanged(): void {
    for (const feed of this.#feeds.values()) if (this.#changedKeys.has(feed.client)) this.#refuse(feed);
    this.#changedKeys.clear();
  }

  #begin(name: string, read: ClientRead): void {
    const { client } = read;
    const caller = this.#options.callerOf?.(client) ?? client;
    if (!this.#memory.take(caller, LIVE_LIMITS.overheadBytes)) return read.reply(ReadRefusal.Busy);
    this.#feeds.set(name, new Feed(name, { client, caller }, this.#ticks, this.#outcomeMemory));
    this.#setTimer();
    this.#withOffer((offer) => read.reply(encodeWaitAnswer([], this.#isCrowded, offer)));
  }

  #withOffer(then: (offer: Uint8Array) => void): void {
    const { keyAgreement, jobs, hash } = this.#options;
    if (keyAgreement === undefined || this.#offer !== undefined) return then(this.#offer ?? NONE);
    const { publicKey } = keyAgreement;
    jobs.certify({ type: "vouch", digest: offerDigest(publicKey, hash) }, (result) => {
      if (result.type === "certified") this.#offer = Uint8Array.of(...publicKey, ...result.certificate);
      then(this.#offer ?? NONE);
    });
  }

  get #isCrowded(): boolean {
    return this.#feeds.size > LIVE_LIMITS.manyFeeds;
  }

  #change(feed: Feed, changes: readonly FeedChange[], read: ClientRead): void {
    const { client, caller, queries } = feed;
    for (const { id, operation } of changes) {
      const earlier = queries.get(id);
      if (earlier !== undefined) this.#remove(earlier);
      if (operation.length === 0) continue;
      if (!this.#memory.take(caller, LIVE_LIMITS.overheadBytes + operation.length))
        return read.reply(ReadRefusal.Busy);
      const query = {
        id,
        feed,
        client,
        caller,
        operations: [operation],
        subject: subjectOf([operation], this.#options.hash),
        digest: "",
      };
      queries.set(id, query);
      this.#runs.add(query);
    }
    read.reply(EMPTY_ANSWER);
    this.proceed();
  }

  #openPush(read: ClientRead): void {
    const request = unlessMalformed(() => decodePushRequest(read.request));
    if (request === null) return read.reply(ReadRefusal.Malformed);
    const { publicKey, received, wantsOutcomes } = request;
    const feed = this.#feeds.get(read.client + request.feed);
    if (feed?.stream !== undefined) {
      feed.stream.received = Math.min(Math.max(feed.stream.received, received), feed.stream.sent);
      feed.stream.wantsOutcomes = wantsOutcomes;
      read.reply(ReadRefusal.Nothing);
      return this.#answerSoon(feed);
    }
    if (feed === undefined || feed.wait !== undefined || !this.#options.actsAs(read.client, request.expected))
      return read.reply(ReadRefusal.Unavailable);
    const mac = this.#options.keyAgreement?.macWith(publicKey, read.client, request.feed);
    if (!mac) return read.reply(ReadRefusal.Malformed);
    feed.stream = { mac, sent: 0, received: 0, wantsOutcomes };
    this.#wait(feed, read, false);
  }

  #wait(feed: Feed, read: ClientRead, waitsLong: boolean): void {
    feed.waitsLong = waitsLong;
    feed.wait = read;
    feed.since = this.#ticks;
    this.#waits.set(read, feed);
    this.#answerSoon(feed);
  }

  #answerSoon(feed: Feed): void {
    if (feed.hasNews) this.#unanswered.add(feed);
    this.proceed();
  }

  #onChanged(watchers: readonly FeedQuery[], result: SharedResult, intervalTicks: number): number {
    const patienceSeconds = Math.floor((PATIENCE_INTERVALS * intervalTicks * TICK_MICROS) / 1_000_000);
    const position = this.#options.position();
    const update = new Update(result.digest, result.bytes, position, Math.min(patienceSeconds, 0xffff));
    let messages = 0;
    for (const watcher of watchers) {
      if (watcher.feed.add(watcher, update)) messages += 1;
      this.#unanswered.add(watcher.feed);
    }
    update.release(this.#outcomeMemory);
    return messages;
  }

  #takeAnswer(feed: Feed): CertifiedRead {
    const answer = feed.takeAnswer(this.#isCrowded);
    feed.since = this.#ticks;
    if (feed.stream === undefined) this.#endWait(feed);
    else if (feed.hasNews) this.#unanswered.add(feed);
    return answer;
  }

  #endWait(feed: Feed): void {
    if (feed.wait !== undefined) this.#waits.delete(feed.wait);
    feed.wait = undefined;
  }

  #remove(query: FeedQuery): void {
    query.feed.remove(query);
    this.#runs.remove(query);
    this.#memory.add(query.caller, -LIVE_LIMITS.overheadBytes - (query.operations[0] as Uint8Array).length);
  }

  #refuse(feed: Feed): void {
    const { wait } = feed;
    this.#end(feed);
    wait?.reply(ReadRefusal.Unavailable);
  }

  #end(feed: Feed): void {
    if (!this.#feeds.delete(feed.name)) return;
    this.#endWait(feed);
    this.#unanswered.delete(feed);
    for (const query of feed.queries.values()) this.#remove(query);
    this.#memory.add(feed.caller, -LIVE_LIMITS.overheadBytes);
  }

  #setTimer(): void {
    if (!this.#isTicking) this.#options.port.setTimer(LIVE_TIMER, TICK_MICROS);
    this.#isTicking = true;
  }
}
