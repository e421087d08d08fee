import type { Digest, SequenceNumber } from "../kernel/ids.ts";

/** Maximum size of the results kept for one client: 1 MiB. The oldest replies are dropped first. */
export const CLIENT_BYTES_MAX = 1_048_576;
/** Maximum size of the kept replies of all clients together, including overhead: 256 MiB. */
export const KEPT_BYTES_MAX = 268_435_456;
/** Maximum size of the kept replies of all sessions of one identity, including overhead: 64 MiB. */
export const IDENTITY_BYTES_MAX = 67_108_864;
/** Estimated overhead of one reply, excluding its results and its path. */
const REPLY_BYTES = 256;
const DIGEST_BYTES = 32;
const RESULT_BYTES = 64;

/** An executed request's answer, kept for a client that did not get it. */
export interface KeptReply {
  readonly timestamp: number;
  /** The digest of the executed request. A different request with the same timestamp is refused. */
  readonly request: Digest;
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly index: number;
  readonly count: number;
  readonly path: readonly Digest[];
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

/**
 * The eviction queue for the kept replies of all clients, ordered by position in the global order. The order
 * depends only on the replicated state, so all replicas evict the same replies.
 */
export class KeptReplies {
  readonly #bytesMax: number;
  #oldest: QueuedReply | null = null;
  #newest: QueuedReply | null = null;
  #bytes = 0;

  constructor(bytesMax: number = KEPT_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The oldest reply if the size limit is exceeded, otherwise null. The newest reply is never in excess. */
  get excess(): QueuedReply | null {
    return this.#bytes > this.#bytesMax && this.#oldest !== this.#newest ? this.#oldest : null;
  }

  /** Appends the most recently executed reply. */
  add(entry: QueuedReply): void {
    entry.older = this.#newest;
    if (this.#newest === null) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
    this.#bytes += entry.bytes;
  }

  /** Removes a reply, which must be in the queue. */
  forget(entry: QueuedReply): void {
    const { older, newer } = entry;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    // A dead entry in the old generation would otherwise keep younger entries alive.
    entry.newer = null;
    this.#bytes -= entry.bytes;
  }

  /** Replaces the queue by the replies of a loaded state, given in any order. */
  load(entries: readonly QueuedReply[]): void {
    this.#oldest = null;
    this.#newest = null;
    this.#bytes = 0;
    for (const entry of entries.toSorted(inOrderOfExecution)) this.add(entry);
  }
}

/** Compares replies by their position in the global order. */
export function inOrderOfExecution({ reply: a }: QueuedReply, { reply: b }: QueuedReply): number {
  return a.seq - b.seq || a.entry - b.entry || a.index - b.index;
}
