import type { Digest, SequenceNumber } from "../../../kernel/ids.ts";
import { isUser } from "../../../wire/clients/accounts.ts";
import type { ReplyPlace } from "../../../wire/clients/reply-place.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { StorageShares } from "./storage-shares.ts";

/** Maximum size of the results kept for one client: 1 MiB. The oldest replies are dropped first. */
export const CLIENT_BYTES_MAX = 1_048_576;
/** Maximum size of the kept replies of all clients together, including overhead: 256 MiB. */
export const KEPT_BYTES_MAX = 268_435_456;
/** Maximum size of the kept replies of all sessions of one identity, including overhead: 64 MiB. */
const IDENTITY_BYTES_MAX = 67_108_864;
/** A share lowers that limit to no less than 4 MiB, so that the largest reply stays. */
const SHARE_BYTES_MIN = 4_194_304;
/** Replies with more bytes of results have a queue of their own. */
const SMALL_RESULT_BYTES_MAX = 4_096;
/** Estimated overhead of one reply, excluding its results and its path. */
const REPLY_BYTES = 256;
const DIGEST_BYTES = 32;
const RESULT_BYTES = 64;

/** An executed request's answer, kept for a client that did not get it. */
export interface KeptReply extends ReplyPlace {
  readonly timestamp: number;
  /** The digest of the executed request. A different request with the same timestamp is refused. */
  readonly request: Digest;
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** Empty for a request of `OperationKind.Read`, which cannot be answered again. */
  readonly results: readonly Uint8Array[];
}

/** A kept reply with its place in the eviction queue, which is a doubly linked list. */
export interface QueuedReply {
  readonly client: Digest;
  readonly reply: KeptReply;
  /** The total size of the reply's results. */
  readonly resultBytes: number;
  /** Estimated memory size of the reply, including overhead. */
  readonly bytes: number;
  older: QueuedReply | null;
  newer: QueuedReply | null;
}

/** Prepares a reply for {@link KeptReplies.add}. */
export function queued(client: Digest, reply: KeptReply): QueuedReply {
  let resultBytes = 0;
  for (const result of reply.results) resultBytes += result.length;
  const bytes =
    REPLY_BYTES + reply.path.length * DIGEST_BYTES + reply.results.length * RESULT_BYTES + resultBytes;
  return { client, reply, resultBytes, bytes, older: null, newer: null };
}

/** Replies in the order of their execution, and their size. */
interface Queue {
  oldest: QueuedReply | null;
  newest: QueuedReply | null;
  bytes: number;
}

/**
 * The eviction queue for the kept replies of all clients, ordered by position in the global order. The order
 * depends only on the replicated state, so all replicas evict the same replies. Small and large replies
 * have a queue each, and the fuller queue loses a reply. A few large reads therefore cannot evict the
 * replies to all writes.
 */
export class KeptReplies {
  readonly #bytesMax: number;
  readonly #shares: StorageShares;
  #small = emptyQueue();
  #large = emptyQueue();

  /** `bytesMax` must be the same at every replica. */
  constructor(bytesMax: number = KEPT_BYTES_MAX, shares: StorageShares = new StorageShares({})) {
    this.#bytesMax = bytesMax;
    this.#shares = shares;
  }

  get bytes(): number {
    return this.#small.bytes + this.#large.bytes;
  }

  /** The limit on the replies of all sessions of a key, organisation or user. */
  bytesMaxOf(identity: Digest): number {
    const share = this.#shares.of(accountOf(identity)) ?? IDENTITY_BYTES_MAX;
    return Math.max(Math.min(IDENTITY_BYTES_MAX, share) / (isUser(identity) ? 2 : 1), SHARE_BYTES_MIN);
  }

  /** The reply to evict if a size limit is exceeded, otherwise null. A sole reply is never in excess. */
  excess(bytesMax: number = this.#bytesMax): QueuedReply | null {
    const bytes = this.#small.bytes + this.#large.bytes;
    if (bytes <= bytesMax) return null;
    const { oldest } = this.#large.bytes >= this.#small.bytes ? this.#large : this.#small;
    return oldest?.bytes === bytes ? null : oldest;
  }

  /** Appends the most recently executed reply. */
  add(entry: QueuedReply): void {
    const queue = this.#queueOf(entry);
    entry.older = queue.newest;
    if (queue.newest === null) queue.oldest = entry;
    else queue.newest.newer = entry;
    queue.newest = entry;
    queue.bytes += entry.bytes;
  }

  /** Removes a reply, which must be in the queue. */
  forget(entry: QueuedReply): void {
    const queue = this.#queueOf(entry);
    const { older, newer } = entry;
    if (older === null) queue.oldest = newer;
    else older.newer = newer;
    if (newer === null) queue.newest = older;
    else newer.older = older;
    // A dead entry in the old generation would otherwise keep younger entries alive.
    entry.newer = null;
    queue.bytes -= entry.bytes;
  }

  /** Replaces the queue by the replies of a loaded state, given in any order. */
  load(entries: readonly QueuedReply[]): void {
    this.#small = emptyQueue();
    this.#large = emptyQueue();
    for (const entry of entries.toSorted(inOrderOfExecution)) this.add(entry);
  }

  #queueOf({ resultBytes }: QueuedReply): Queue {
    return resultBytes > SMALL_RESULT_BYTES_MAX ? this.#large : this.#small;
  }
}

function emptyQueue(): Queue {
  return { oldest: null, newest: null, bytes: 0 };
}

/** Compares replies by their position in the global order. */
export function inOrderOfExecution({ reply: a }: QueuedReply, { reply: b }: QueuedReply): number {
  return a.seq - b.seq || a.entry - b.entry || a.index - b.index;
}
