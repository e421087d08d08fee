import type { Digest, SequenceNumber } from "../kernel/ids.ts";

/** Maximum size of the results kept for one client: 1 MiB. The oldest replies are dropped first. */
export const CLIENT_BYTES_MAX = 1_048_576;
/** Maximum size of the kept replies of all clients together, including overhead: 256 MiB. */
export const KEPT_BYTES_MAX = 268_435_456;
/** Estimated overhead of one reply, excluding its results and its path. */
const REPLY_BYTES = 256;
const DIGEST_BYTES = 32;
const RESULT_BYTES = 64;
/** The queue is compacted when its dead entries outnumber its live entries by more than this. */
const DEAD_ENTRIES_MAX = 64;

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
  readonly results: readonly Uint8Array[];
}

interface ClientReply {
  readonly client: Digest;
  readonly reply: KeptReply;
}

/** An entry of the eviction queue. */
interface QueueEntry {
  readonly client: Digest;
  /** Null once the reply is forgotten. */
  reply: KeptReply | null;
}

/** Bytes of the results of a reply. */
export function resultBytes({ results }: KeptReply): number {
  let bytes = 0;
  for (const result of results) bytes += result.length;
  return bytes;
}

/** Estimated memory size of a reply, including overhead. */
function bytesOf(reply: KeptReply): number {
  const { path, results } = reply;
  return REPLY_BYTES + path.length * DIGEST_BYTES + results.length * RESULT_BYTES + resultBytes(reply);
}

/**
 * The eviction queue for the kept replies of all clients, ordered by position in the global order. The order
 * depends only on the replicated state, so all replicas evict the same replies.
 */
export class KeptReplies {
  readonly #bytesMax: number;
  /** The kept replies in the order of execution. */
  #queue: QueueEntry[] = [];
  #queueHead = 0;
  readonly #entryByReply = new Map<KeptReply, QueueEntry>();
  #bytes = 0;

  constructor(bytesMax: number = KEPT_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Length of the queue, including the entries of forgotten replies. */
  get turns(): number {
    return this.#queue.length;
  }

  /** Appends the most recently executed reply. */
  add(client: Digest, reply: KeptReply): void {
    const entry: QueueEntry = { client, reply };
    this.#queue.push(entry);
    this.#entryByReply.set(reply, entry);
    this.#bytes += bytesOf(reply);
  }

  /**
   * Removes a reply. Most replies are removed before they reach the head, displaced by newer ones of their
   * client.
   */
  forget(reply: KeptReply): void {
    const entry = this.#entryByReply.get(reply);
    if (entry === undefined) return;
    entry.reply = null;
    this.#entryByReply.delete(reply);
    this.#bytes -= bytesOf(reply);
    if (this.#queue.length <= 2 * this.#entryByReply.size + DEAD_ENTRIES_MAX) return;
    this.#queue = this.#queue.filter((each) => each.reply !== null);
    this.#queueHead = 0;
  }

  /**
   * Removes and returns the oldest reply if the size limit is exceeded. The newest reply is never removed.
   */
  takeExcess(): ClientReply | null {
    while (this.#bytes > this.#bytesMax && this.#queueHead < this.#queue.length - 1) {
      const { client, reply } = this.#queue[this.#queueHead] as QueueEntry;
      this.#queueHead += 1;
      if (reply === null) continue;
      this.forget(reply);
      return { client, reply };
    }
    return null;
  }

  /** Rebuilds the queue from all replies of a loaded state, given in any order. */
  load(kept: readonly ClientReply[]): void {
    this.#entryByReply.clear();
    this.#bytes = 0;
    this.#queue = [];
    this.#queueHead = 0;
    for (const { client, reply } of [...kept].sort(inOrderOfExecution)) this.add(client, reply);
  }
}

function inOrderOfExecution({ reply: a }: ClientReply, { reply: b }: ClientReply): number {
  return a.seq - b.seq || a.entry - b.entry || a.index - b.index;
}
