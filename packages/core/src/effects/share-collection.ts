import type { Digest, ReplicaId } from "../kernel/ids.ts";
import type { ShareSource } from "./combining.ts";
import type { Share } from "./effects.ts";

/**
 * A share as an element of a linked list. Most collections hold two or three shares, for which an array would
 * take three times the memory.
 */
interface ShareNode extends Share {
  /** The digest that the share supports. */
  readonly subject: Digest;
  /** The next share in order of arrival. */
  next: ShareNode | null;
}

/**
 * Up to this many shares, senders are found by linear search instead of in a set. Most collections hold only
 * this replica's share and the primary's.
 */
const LINEAR_SEARCH_MAX = 8;

/**
 * The unverified shares that a collector has received for one statement. Only the first share of each sender
 * is kept, together with the digest that it supports. Every slot has a collection, so a collection with few
 * shares must take little memory.
 */
export class ShareCollection implements ShareSource {
  #first: ShareNode | null = null;
  #last: ShareNode | null = null;
  #count = 0;
  /** The senders of all shares. Null until there are more than {@link LINEAR_SEARCH_MAX} shares. */
  #senders: Set<ReplicaId> | null = null;
  #culprits: Set<ReplicaId> | null = null;
  /** Whether a job that combines these shares is running. */
  combining = false;

  /** Adds a share and returns true, unless the sender has already sent a share. */
  add(from: ReplicaId, subject: Digest, share: Uint8Array): boolean {
    if (this.#hasShareOf(from)) return false;
    const supporting = { signer: from, share, subject, next: null };
    if (this.#last === null) this.#first = supporting;
    else this.#last.next = supporting;
    this.#last = supporting;
    this.#count += 1;
    if (this.#count > LINEAR_SEARCH_MAX) this.#indexSender(from);
    return true;
  }

  /** Records replicas that sent invalid shares, so that their shares are left out of later combinations. */
  condemn(culprits: readonly ReplicaId[]): void {
    for (const culprit of culprits) {
      this.#culprits ??= new Set();
      this.#culprits.add(culprit);
    }
  }

  /**
   * The shares for one `combine` job, which the caller must start. Null while fewer than `threshold` shares
   * support `subject`, and until the running job has ended.
   */
  acquire(subject: Digest, threshold: number): Share[] | null {
    if (this.combining || this.#count < threshold) return null;
    const shares = this.supporting(subject, threshold);
    this.combining = shares.length >= threshold;
    return this.combining ? shares : null;
  }

  release(culprits: readonly ReplicaId[]): void {
    this.combining = false;
    this.condemn(culprits);
  }

  /**
   * The shares for `subject`, sorted by signer, without the shares of condemned senders. Empty while the
   * whole collection has fewer than `threshold` shares. The result may still be shorter than `threshold`.
   */
  supporting(subject: Digest, threshold: number): Share[] {
    if (this.#count < threshold) return [];
    const shares: Share[] = [];
    for (let each = this.#first; each !== null; each = each.next) {
      const { signer, share } = each;
      if (each.subject === subject && this.#culprits?.has(signer) !== true) shares.push({ signer, share });
    }
    return shares.sort((a, b) => a.signer - b.signer);
  }

  clear(): void {
    this.#first = null;
    this.#last = null;
    this.#count = 0;
    this.#senders = null;
    this.#culprits = null;
  }

  #hasShareOf(sender: ReplicaId): boolean {
    if (this.#senders !== null) return this.#senders.has(sender);
    for (let each = this.#first; each !== null; each = each.next) if (each.signer === sender) return true;
    return false;
  }

  /** Adds a sender to `#senders`. The first call builds that set from the list. */
  #indexSender(sender: ReplicaId): void {
    if (this.#senders !== null) return void this.#senders.add(sender);
    this.#senders = new Set();
    for (let each = this.#first; each !== null; each = each.next) this.#senders.add(each.signer);
  }
}
