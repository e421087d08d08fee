import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import { TokenBuckets } from "../../../kernel/token-bucket.ts";
import type { ReadFollow } from "../../../wire/clients/read-messages.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import type { ReadSource } from "../../base/read-source.ts";
import { FOLLOW_LIMITS, FollowedRead, pageRequestOf } from "./followed-read.ts";
import type { ReadSigner, ReadSignerOptions } from "./read-signer.ts";

/** Follows the readers of peers, and sends each peer the shares of their pages before it asks. */
export class SharesAhead {
  readonly #options: ReadSignerOptions;
  readonly #sources: ReadonlyMap<number, ReadSource>;
  readonly #signer: ReadSigner;
  readonly #budget = new TokenBuckets<ReplicaId>(FOLLOW_LIMITS.unitsPerTick);
  readonly #readsByPeer = new Map<ReplicaId, Map<Digest, FollowedRead>>();

  constructor(options: ReadSignerOptions, sources: ReadonlyMap<number, ReadSource>, signer: ReadSigner) {
    this.#options = options;
    this.#sources = sources;
    this.#signer = signer;
  }

  get isIdle(): boolean {
    return this.#readsByPeer.size === 0 && this.#budget.isFull;
  }

  onFollow(from: ReplicaId, { topic, request }: ReadFollow): void {
    const { hash, port } = this.#options;
    const source = this.#sources.get(topic);
    if (source === undefined) return;
    const asked = unlessMalformed(() => pageRequestOf(source, request, hash));
    if (asked === null) return port.report(from, Misbehaviour.BadValue);
    const reads = this.#readsByPeer.get(from) ?? new Map<Digest, FollowedRead>();
    if (!reads.has(asked.name) && reads.size >= FOLLOW_LIMITS.readsMax) return;

    const read = reads.get(asked.name) ?? new FollowedRead(asked);
    read.renew(asked.position);
    this.#readsByPeer.set(from, reads.set(asked.name, read));
  }

  onExecuted(): void {
    for (const [peer, reads] of this.#readsByPeer) {
      for (const read of reads.values()) {
        const question = this.#budget.hasTokens(peer) ? read.advance() : null;
        if (question !== null) this.#budget.spend(peer, this.#signer.offer(peer, read.source, question));
      }
    }
  }

  tick(): void {
    this.#budget.refill();
    for (const [peer, reads] of this.#readsByPeer) {
      for (const [name, read] of reads) {
        read.tick();
        if (read.used >= 1) reads.delete(name);
      }
      if (reads.size === 0) this.#readsByPeer.delete(peer);
    }
  }
}
