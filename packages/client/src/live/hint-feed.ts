import type { ReplicaId } from "@destiny/core/kernel/ids";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { type PushFrame, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { MessageChain } from "@destiny/core/wire/clients/feed-keys";
import {
  decodeOffer,
  decodePush,
  encodeFeedMessage,
  FEED_ITEMS_MAX,
  type FeedChange,
  type Hint,
  QUERY_OPERATIONS_MAX,
  sizeOfAll,
} from "@destiny/core/wire/clients/live-messages";
import { LIMITS } from "@destiny/core/wire/limits";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { Timing } from "@destiny/system/time/running-time";
import type { ReadLinks, SendOnFeed } from "../reads/read-links.ts";
import type { Handshake } from "./feed-keys.ts";
import { Piece } from "./piece.ts";
import type { ReceivedHint } from "./query-hints.ts";

/** A correct replica answers a request for a feed, and pushes again, within five seconds. */
const SILENCE_SECONDS = 8;
/** With many feeds it does so after 16 seconds, or later under load, because its ticks then take longer. */
const LONG_SILENCE_SECONDS = 45;
/** The barriers that the replica may have the client order after a message with syncs. */
const BARRIERS_MAX = 2;
/** An operation's length, and the digest of its outcome. */
const OPERATION_HEADER_BYTES = 36;

/** What a feed needs of a live query. */
export interface WatchedQuery {
  readonly operations: readonly Uint8Array[];
  /** The number of the sync under way, or 0. */
  readonly syncNumber: number;
  /** For each operation, the outcome that the client has. */
  readonly pieces: readonly Piece[];
}

interface HintFeedOptions {
  readonly replica: ReplicaId;
  readonly links: Pick<ReadLinks, "start">;
  readonly timing: Pick<Timing, "atEndOfTurn">;
  readonly handshake: Handshake;
  /** The client's live queries, by id. */
  readonly queries: ReadonlyMap<number, WatchedQuery>;
  onOpen(): void;
  onHint(id: number, hint: ReceivedHint): void;
  orderBarrier(numbers: readonly number[]): void;
  /** The replica has ended the feed, is silent, or a push is not its next. Hints may have been lost. */
  onFailure(reason: number): void;
}

/** What the replica knows of a query. */
interface Registered {
  syncNumber: number;
  /** Only on a feed that carries outcomes: those which the replica knows the client to have. They are not verified. */
  pieces: readonly Piece[] | undefined;
}

interface Channel {
  readonly isVerified: boolean;
  readonly own: MessageChain;
  readonly pushes: MessageChain;
  send(message: Uint8Array): void;
}

/** Keeps a connection's live queries registered at one replica, and receives that replica's hints. */
export class HintFeed {
  /** Whether the replica says that it has many feeds. */
  isCrowded = false;
  readonly #options: HintFeedOptions;
  readonly #cancel: () => void;
  readonly #registered = new Map<number, Registered>();
  /** The ids of the queries that may differ from what the replica knows. */
  readonly #changed = new Set<number>();
  #channel: Channel | undefined;
  #carriesOutcomes = false;
  /** A push is a sign of life only if the replica has had this many messages. */
  #awaitedMessages = 0;
  #silentSeconds = 0;
  #barriersLeft = 0;
  #willSend = false;
  #isClosed = false;

  constructor(options: HintFeedOptions) {
    const { replica, links, handshake, onFailure } = options;
    this.#options = options;
    this.#cancel = links.start({
      replica,
      topic: ReadTopic.Feed,
      request: handshake.request,
      done: (outcome) => onFailure(typeof outcome === "number" ? outcome : ReadRefusal.Unavailable),
      onPush: (frame, send) => {
        const isValid = this.#channel ? this.#onPush(frame, this.#channel) : this.#onOffer(frame, send);
        if (!isValid) onFailure(ReadRefusal.Unavailable);
      },
    });
  }

  /** Whether the replica has opened the feed. */
  get isOpen(): boolean {
    return this.#channel !== undefined;
  }

  /** Whether the hints are authenticated as the replica's. Otherwise they can only cause reads. */
  get isVerified(): boolean {
    return this.#channel?.isVerified === true;
  }

  get carriesOutcomes(): boolean {
    return this.#carriesOutcomes;
  }

  get silentSeconds(): number {
    return this.#silentSeconds;
  }

  /** Called when a query has come, has gone or has begun a sync. */
  onChanged(id: number): void {
    if (!this.isOpen) return;
    this.#changed.add(id);
    this.#sendSoon();
  }

  /** Has the feed carry the outcomes from now on. */
  carry(): void {
    this.#carriesOutcomes = true;
    for (const id of this.#options.queries.keys()) this.onChanged(id);
  }

  /** Called once a second. */
  tick(): void {
    this.#silentSeconds += 1;
    if (this.#silentSeconds > (this.isCrowded ? LONG_SILENCE_SECONDS : SILENCE_SECONDS))
      this.#options.onFailure(ReadRefusal.Unavailable);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel();
  }

  #onOffer({ head }: PushFrame, send: SendOnFeed): boolean {
    const offer = unlessMalformed(() => decodeOffer(head));
    const key = offer && this.#options.handshake.accept(offer);
    if (offer === null || key === null) return false;
    this.#channel = {
      isVerified: key.isVerified,
      own: new MessageChain(key.mac, "client"),
      pushes: new MessageChain(key.mac, "replica"),
      send: (message) => send(offer.serial, message),
    };
    this.isCrowded = offer.isCrowded;
    this.#silentSeconds = 0;
    for (const id of this.#options.queries.keys()) this.onChanged(id);
    this.#options.onOpen();
    return true;
  }

  #onPush({ head, bodies }: PushFrame, { pushes, own, isVerified }: Channel): boolean {
    const verified = pushes.verify(head);
    const push = verified && unlessMalformed(() => decodePush({ head: verified, bodies }));
    if (push === null) return false;
    this.isCrowded = push.isCrowded;
    if (push.handled >= this.#awaitedMessages) {
      this.#silentSeconds = 0;
      this.#awaitedMessages = own.count;
    }
    if (push.wantsAcknowledgement) this.#sendSoon();
    if (push.barrier.length > 0 && this.#barriersLeft > 0) {
      this.#barriersLeft -= 1;
      this.#options.orderBarrier(push.barrier);
    }
    return push.hints.every((hint) => this.#onHint(hint, isVerified));
  }

  /** Returns false for outcomes that no correct replica sends. */
  #onHint(hint: Hint, isVerified: boolean): boolean {
    const registered = this.#registered.get(hint.id);
    if (registered === undefined) return true;
    if (registered.pieces !== undefined && hint.pieces.length > 0) {
      const pieces = [...registered.pieces];
      if (hint.pieces.some(({ index }) => index >= pieces.length)) return false;
      for (const { index, bytes } of hint.pieces) pieces[index] = new Piece(bytes);
      if (sizeOfAll(pieces.map(({ bytes }) => bytes)) > LIMITS.frameBytesMax) return false;
      registered.pieces = pieces;
    }
    const newBytes = sizeOfAll(hint.pieces.map(({ bytes }) => bytes));
    const { id, digest, seq, entry, syncNumber, patienceSeconds } = hint;
    const { pieces } = registered;
    this.#options.onHint(id, {
      digest,
      seq,
      entry,
      syncNumber,
      patienceSeconds,
      isVerified,
      pieces,
      newBytes,
    });
    return true;
  }

  #sendSoon(): void {
    if (this.#willSend) return;
    this.#willSend = true;
    this.#options.timing.atEndOfTurn(() => {
      this.#willSend = false;
      if (this.#isClosed) return;
      const { own, pushes, send } = this.#channel as Channel;
      const state = { received: pushes.count, carriesOutcomes: this.#carriesOutcomes };
      do send(own.sign(encodeFeedMessage({ ...state, changes: this.#takeChanges() })));
      while (this.#changed.size > 0);
    });
  }

  #takeChanges(): FeedChange[] {
    const changes: FeedChange[] = [];
    let bytes = 0;
    for (const id of this.#changed) {
      if (changes.length === FEED_ITEMS_MAX || bytes >= QUERY_OPERATIONS_MAX.bytes) break;
      this.#changed.delete(id);
      const change = this.#register(id);
      if (change !== undefined) changes.push(change);
      if (change?.type === "add")
        bytes += sizeOfAll(change.operations) + OPERATION_HEADER_BYTES * change.operations.length;
    }
    return changes;
  }

  /** The change that tells the replica of the query as it is now. */
  #register(id: number): FeedChange | undefined {
    const query = this.#options.queries.get(id);
    if (query === undefined) return this.#registered.delete(id) ? { type: "remove", id } : undefined;
    const known = this.#registered.get(id);
    const syncNumber = this.isVerified ? query.syncNumber : 0;
    if (syncNumber > 0) this.#barriersLeft = BARRIERS_MAX;
    if (known === undefined || (this.#carriesOutcomes && known.pieces === undefined)) {
      const pieces = this.#carriesOutcomes ? query.pieces : undefined;
      this.#registered.set(id, { syncNumber, pieces });
      const held = pieces?.map(({ digest }) => digest) ?? [];
      return { type: "add", id, syncNumber, operations: query.operations, held };
    }
    if (syncNumber <= known.syncNumber) return undefined;
    known.syncNumber = syncNumber;
    return { type: "sync", id, syncNumber };
  }
}
