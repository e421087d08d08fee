import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import type { CertifiedRead } from "@destiny/core/wire/clients/client-reads";
import type { ExpectedCaller } from "@destiny/core/wire/clients/expected-caller";
import {
  CHANGE_HEADER_BYTES,
  decodeHints,
  encodeFeedRequest,
  type FeedChange,
  type Hint,
  LIVE_QUERY_BYTES_MAX,
  LONG_WAIT,
} from "@destiny/core/wire/clients/live-messages";
import {
  decodePush,
  encodePushRequest,
  type Mac,
  PUSH_WINDOW,
  type PushedHint,
  weightOf,
} from "@destiny/core/wire/clients/push-messages";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { Timing } from "@destiny/system/time/running-time";
import type { Poll, ReadLinks } from "../reads/read-links.ts";

/** A correct replica answers every request, and pushes again, within five seconds. */
const SILENCE_SECONDS = 8;
/** With many feeds it does so after 16 seconds, or later under load, because its ticks then take longer. */
const LONG_SILENCE_SECONDS = 45;
/** The requests with changes that are under way together. */
const ROUND_REQUESTS_MAX = 32;

/** The client's side of a feed's agreed key, and the caller for whom the pushes must be. */
export interface FeedKey {
  readonly publicKey: Uint8Array;
  readonly mac: Mac;
  readonly expected: ExpectedCaller | undefined;
}

interface HintFeedOptions {
  readonly replica: ReplicaId;
  readonly name: Digest;
  readonly links: Pick<ReadLinks, "start">;
  readonly timing: Timing;
  /** Verifies the replica's offer of pushes. Null if there is no valid one. */
  agree(offer: Uint8Array): FeedKey | null;
  /** Whether this feed should carry the outcomes. */
  wantsOutcomes(): boolean;
  /** The queries with which the feed begins, once the replica has opened it. */
  queries(): Iterable<FeedChange>;
  onHint(hint: Hint | PushedHint): void;
  /** The replica has refused a request, has not answered it, or a push is not its next. Hints may have been lost. */
  onFailure(): void;
}

/** A request that waits for an answer, or for a further one. */
interface OpenRequest {
  silentSeconds: number;
  waitsLong: boolean;
  cancel(): void;
}

/** Keeps a connection's live queries registered at one replica, and receives that replica's hints. */
export class HintFeed {
  readonly #options: HintFeedOptions;
  readonly #unsent = new Map<number, FeedChange>();
  readonly #requests = new Set<OpenRequest>();
  #key: FeedKey | null = null;
  #answered = 0;
  /** The weight of the pushes that have arrived, and of those that the replica has been told of. */
  #received = 0;
  #acknowledged = 0;
  #wantsOutcomes = false;
  /** The seconds until the replica has surely heard of the last change of `#wantsOutcomes`. */
  #secondsToSettle = 0;
  #isCrowded = false;
  #isChanging = false;
  #isClosed = false;

  constructor(options: HintFeedOptions) {
    this.#options = options;
    this.#wait();
  }

  /** Whether the replica has opened the feed. */
  get isOpen(): boolean {
    return this.#answered > 0;
  }

  /** Whether the replica says that it has many feeds. */
  get isCrowded(): boolean {
    return this.#isCrowded;
  }

  /** Whether the hints are authenticated, and name their positions. */
  get isPushing(): boolean {
    return this.#key !== null;
  }

  /** Whether a correct replica would send the outcomes with its hints. */
  get carriesOutcomes(): boolean {
    return this.#wantsOutcomes && this.#secondsToSettle <= 0;
  }

  change(change: FeedChange): void {
    if (!this.isOpen) return;
    // The removal of a query that is still unsent cancels its addition.
    if (!this.#unsent.delete(change.id)) this.#unsent.set(change.id, change);
    if (this.#isChanging) return;
    this.#isChanging = true;
    this.#options.timing.atEndOfTurn(() => this.#sendRound());
  }

  /** Tells the replica if this feed should begin or cease to carry the outcomes. */
  reviewRole(): void {
    if (this.#key === null || this.#wantsOutcomes === this.#options.wantsOutcomes()) return;
    this.#wantsOutcomes = !this.#wantsOutcomes;
    this.#secondsToSettle = SILENCE_SECONDS / 2;
    this.#acknowledge(this.#key);
  }

  /** Called once a second. */
  tick(): void {
    this.#secondsToSettle -= 1;
    for (const request of this.#requests) {
      request.silentSeconds += 1;
      if (request.silentSeconds > (request.waitsLong ? LONG_SILENCE_SECONDS : SILENCE_SECONDS))
        return this.#options.onFailure();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { cancel } of this.#requests) cancel();
  }

  #wait(): void {
    this.#ask([], (hints, offer) => {
      this.#answered += 1;
      if (this.#answered === 1) this.#begin(offer);
      for (const hint of hints) this.#options.onHint(hint);
      if (this.#key === null) this.#wait();
    });
  }

  #begin(offer: Uint8Array): void {
    for (const query of this.#options.queries()) this.change(query);
    const key = this.#options.agree(offer);
    this.#key = key;
    if (key === null) return;
    this.#wantsOutcomes = this.#options.wantsOutcomes();
    this.#start(ReadTopic.Push, this.#pushRequest(key), (outcome, request) => {
      if (typeof outcome === "number") return this.#options.onFailure();
      const push = unlessMalformed(() => decodePush(outcome, this.#received, key.mac));
      if (push === null) return this.#options.onFailure();
      this.#received += weightOf(outcome);
      this.#isCrowded = push.isCrowded;
      request.waitsLong = push.isCrowded;
      request.silentSeconds = 0;
      if (this.#received - this.#acknowledged >= this.#acknowledgedWeight) this.#acknowledge(key);
      for (const hint of push.hints) this.#options.onHint(hint);
    });
  }

  /** Between a quarter and half of the window, so that the watchers of one result acknowledge at different times. */
  get #acknowledgedWeight(): number {
    return (PUSH_WINDOW / 4) * (1 + this.#options.name.charCodeAt(0) / 256);
  }

  #acknowledge(key: FeedKey): void {
    this.#start(ReadTopic.Push, this.#pushRequest(key), (_, { cancel }) => cancel());
  }

  #pushRequest({ publicKey, expected }: FeedKey): Uint8Array {
    this.#acknowledged = this.#received;
    return encodePushRequest({
      feed: this.#options.name,
      publicKey,
      expected,
      received: this.#received,
      wantsOutcomes: this.#wantsOutcomes,
    });
  }

  /** A round names each query once, so the replica may take its requests in any order. */
  #sendRound(): void {
    this.#isChanging = this.#unsent.size > 0;
    let unanswered = 0;
    const onAnswer = (): void => {
      unanswered -= 1;
      if (unanswered === 0) this.#sendRound();
    };
    for (; unanswered < ROUND_REQUESTS_MAX && this.#unsent.size > 0; unanswered += 1)
      this.#ask(this.#takeChanges(), onAnswer);
  }

  #takeChanges(): FeedChange[] {
    const changes: FeedChange[] = [];
    let room = CHANGE_HEADER_BYTES + LIVE_QUERY_BYTES_MAX;
    for (const change of this.#unsent.values()) {
      room -= CHANGE_HEADER_BYTES + change.operation.length;
      if (room < 0) break;
      changes.push(change);
      this.#unsent.delete(change.id);
    }
    return changes;
  }

  /** Sends changes, or without any waits for hints. */
  #ask(
    changes: readonly FeedChange[],
    onAnswer: (hints: readonly Hint[], offer: CertifiedRead["certificate"]) => void,
  ): void {
    const { name, onFailure } = this.#options;
    const isWait = changes.length === 0;
    const waitsLong = this.#isCrowded && isWait;
    const bytes = encodeFeedRequest({ feed: name, answered: this.#answered, changes, waitsLong });
    const done = (outcome: Parameters<Poll["done"]>[0], { cancel }: OpenRequest): void => {
      cancel();
      if (typeof outcome === "number") return onFailure();
      if (isWait) this.#isCrowded = outcome.question[0] === LONG_WAIT;
      const hints = unlessMalformed(() => decodeHints(outcome.answer));
      if (hints === null) onFailure();
      else onAnswer(hints, outcome.certificate);
    };
    this.#start(ReadTopic.Live, bytes, done, waitsLong);
  }

  #start(
    topic: ReadTopic,
    bytes: Uint8Array,
    done: (outcome: Parameters<Poll["done"]>[0], request: OpenRequest) => void,
    waitsLong = false,
  ): void {
    if (this.#isClosed) return;
    const { replica, links } = this.#options;
    const cancel = (): void => {
      this.#requests.delete(request);
      cancelPoll();
    };
    const request = { silentSeconds: 0, waitsLong, cancel };
    const cancelPoll = links.start({
      replica,
      topic,
      request: bytes,
      done: (outcome) => done(outcome, request),
    });
    this.#requests.add(request);
  }
}
