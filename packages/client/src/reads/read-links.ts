import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { ClientId } from "@destiny/core/wire/clients/client-id";
import {
  encodeReadMessage,
  type PushFrame,
  ReadRefusal,
  type ReadReply,
} from "@destiny/core/wire/clients/client-reads";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { type Preamble, readRequestStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Countdown, Timing } from "@destiny/system/time/running-time";
import { hellosOf } from "../links/hellos.ts";
import type { Link, LinkSource } from "../links/link-pool.ts";
import type { LinkEvents } from "../links/link-user.ts";
import { MILLIS } from "../ranking/durations.ts";
import type { ClientKey } from "../users/client-key.ts";
import { isUnlisted, userRefusalNamed } from "../users/user-errors.ts";

const POLL_ID_MODULUS = 2 ** 32;
/** All readers that share a client's links get each reply, so they draw their ids from one counter. */
const nextIds = new WeakMap<LinkSource, number>();

/** One request to one replica. */
export interface Poll {
  readonly replica: ReplicaId;
  readonly topic: number;
  readonly request: Uint8Array;
  /**
   * Called asynchronously with the outcome: once, unless the poll is cancelled. The outcome is
   * `Unavailable` if the link is down.
   */
  readonly done: (outcome: ReadReply["outcome"]) => void;
  /** Only for a feed. Takes each push, and the function that sends a message on the feed. */
  readonly onPush?: (frame: PushFrame, send: SendOnFeed) => void;
}

export type SendOnFeed = (serial: number, message: Uint8Array) => void;

interface ReadLinkParts {
  readonly preamble: Preamble;
  readonly key: ClientKey;
  readonly pool: LinkSource;
  readonly timing: Timing;
}

/**
 * Signs one client's read requests, sends them to replicas, and matches the replies to the requests. Opens
 * links when they are needed, and closes them a timeout after the last read.
 */
export class ReadLinks {
  readonly #preamble: Preamble;
  readonly #key: ClientKey;
  readonly #client: ClientId;
  readonly #pool: LinkSource;
  readonly #links = new Map<ReplicaId, Link>();
  /** For each replica whose link is down, the reason. */
  readonly #linkErrors = new Map<ReplicaId, string>();
  readonly #polls = new Map<number, Poll>();
  readonly #unsentIds = new Set<number>();
  readonly #timing: Timing;
  #idleTimer: Pick<Countdown, "stop"> | undefined;

  constructor({ preamble, key, pool, timing }: ReadLinkParts, client: ClientId) {
    this.#timing = timing;
    this.#preamble = preamble;
    this.#key = key;
    this.#client = client;
    this.#pool = pool;
  }

  /** The id under which the links say hello. */
  get client(): ClientId {
    return this.#client;
  }

  get troubles(): ReadonlyMap<ReplicaId, string> {
    return this.#linkErrors;
  }

  /** Starts a poll, and returns the function that cancels it. */
  start(poll: Poll): () => void {
    const { replica } = poll;
    const id = nextIds.get(this.#pool) ?? 0;
    nextIds.set(this.#pool, (id + 1) % POLL_ID_MODULUS);
    this.#polls.set(id, poll);
    this.#unsentIds.add(id);
    const link = this.#links.get(replica) ?? this.#dial(replica);
    const trouble = this.#linkErrors.get(replica);
    if (link?.up === true) this.#send(id, poll);
    else if (trouble !== undefined) queueMicrotask(() => this.#endPoll(id, refusalFor(trouble, this.#key)));
    return () => {
      const isWaiting = this.#polls.has(id) && !this.#unsentIds.has(id);
      this.#forgetPoll(id);
      if (isWaiting) link?.send(encodeReadMessage({ type: "cancel", client: this.#client, id }));
    };
  }

  /** Closes the link to a replica, unless a poll uses it. */
  closeUnused(replica: ReplicaId): void {
    if ([...this.#polls.values()].some((poll) => poll.replica === replica)) return;
    this.#links.get(replica)?.close();
    this.#links.delete(replica);
    this.#linkErrors.delete(replica);
  }

  /** Closes all links. A later poll opens them again, under the id `client`. */
  close(): void {
    this.#idleTimer?.stop();
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    this.#linkErrors.clear();
  }

  #dial(replica: ReplicaId): Link | null {
    const hellos = hellosOf(this.#preamble.cluster, this.#client, this.#key);
    const link = this.#pool.open(replica, { ...hellos, events: this.#createLinkEvents() });
    if (link !== null) this.#links.set(replica, link);
    return link;
  }

  #createLinkEvents(): LinkEvents {
    const pollsOf = (replica: ReplicaId) => [...this.#polls].filter(([, poll]) => poll.replica === replica);
    return {
      up: (replica) => {
        this.#linkErrors.delete(replica);
        for (const [id, poll] of pollsOf(replica)) if (this.#unsentIds.has(id)) this.#send(id, poll);
      },
      down: (replica, { message }) => {
        this.#linkErrors.set(replica, message);
        if (userRefusalNamed(message) !== undefined) this.#key.user?.doubt();
        for (const [id] of pollsOf(replica)) this.#endPoll(id, refusalFor(message, this.#key));
      },
      read: (replica, reply) => {
        const { client, id } = reply;
        const poll = this.#polls.get(id);
        if (poll?.replica !== replica) return;
        if (!("push" in reply)) return this.#endPoll(id, reply.outcome);
        poll.onPush?.(reply.push, (serial, message) =>
          this.#links.get(replica)?.send(encodeReadMessage({ type: "feed", client, id, serial, message })),
        );
      },
      message: () => undefined,
      notice: () => undefined,
    };
  }

  #send(id: number, { replica, topic, request }: Poll): void {
    this.#unsentIds.delete(id);
    const statement = readRequestStatement(this.#preamble, replica, subjectOf(topic, request, digestOf));
    const send = (signature: Uint8Array): void => {
      const fields = { client: this.#client, id, topic, request, signature };
      if (this.#polls.has(id)) this.#links.get(replica)?.send(encodeReadMessage({ type: "read", ...fields }));
    };
    if (!this.#key.isExternal) send(this.#key.sign(statement));
    else this.#key.sign(statement).then(send, () => this.#endPoll(id, ReadRefusal.Unavailable));
  }

  #endPoll(id: number, outcome: ReadReply["outcome"]): void {
    const poll = this.#polls.get(id);
    this.#forgetPoll(id);
    poll?.done(outcome);
  }

  #forgetPoll(id: number): void {
    this.#unsentIds.delete(id);
    if (!this.#polls.delete(id) || this.#polls.size > 0) return;
    this.#idleTimer?.stop();
    this.#idleTimer = this.#timing.inBackground(MILLIS.timeout, () => this.#polls.size === 0 && this.close());
  }
}

/** Converts the reason why a link is down to the outcome of a read. */
function refusalFor(trouble: string, { user }: ClientKey): ReadRefusal {
  return isUnlisted(trouble, user) ? ReadRefusal.Forbidden : ReadRefusal.Unavailable;
}
