import type { Digest, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { InvariantViolation, present } from "@destiny/core/kernel/invariant";
import type { Certificate } from "@destiny/core/wire/peers/messages";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { GENESIS_BLOCK, type HotStuffBlock } from "./messages.ts";

/** Identifies a block by its view, height and digest. */
export interface BlockPosition {
  readonly view: View;
  /** The block's height. */
  readonly seq: SequenceNumber;
  readonly digest: Digest;
}

/** Encodes HotStuff's part of the replicated state: the position of the last executed block. */
export function encodePart({ seq, view, digest }: BlockPosition): Uint8Array {
  return new Writer(44).u48(seq).u48(view).digest(digest).finish();
}

/** Decodes the result of {@link encodePart}. Throws {@link DecodeError}. */
export function decodePart(part: Uint8Array): BlockPosition {
  const input = new Reader(part);
  const place = { seq: input.u48(), view: input.u48(), digest: input.digest() };
  input.end();
  return place;
}

/** A block that is linked to the root of the local block tree. */
export interface ChainedBlock extends BlockPosition {
  /** Null for the root of the local tree: the genesis block, or the block of a checkpoint. */
  readonly block: HotStuffBlock | null;
  /** Null for the root, and once the parent has been pruned. */
  parent: ChainedBlock | null;
  /** Whether this replica's log has the block and all its ancestors since the last checkpoint. */
  isDurable: boolean;
}

/** Number of blocks that may be kept before abandoned forks are pruned. */
const BLOCKS_MIN = 256;

/** The block from which every chain begins. */
export const GENESIS: BlockPosition = { view: 0, seq: 0, digest: GENESIS_BLOCK };

/**
 * The block tree, with the highest quorum certificate, the lock and the last committed block (hotstuff.md 5).
 * A block is added only if its parent is in the tree.
 */
export class Chain {
  readonly #blocks = new Map<Digest, ChainedBlock>();
  /** Logged blocks at or below the checkpoint that a restart has made the root. Only peers need them. */
  readonly #belowRoot = new Map<Digest, HotStuffBlock>();
  /** Blocks below this height are pruned. A peer that lacks them needs a state transfer. */
  #lowestHeight: SequenceNumber = 0;
  /** Number of blocks above which abandoned forks are pruned. */
  #blocksMax = BLOCKS_MIN;
  #committed: ChainedBlock;
  #highCertificate: Certificate | null = null;
  #commitProof: Certificate | null = null;
  #lockedView: View = 0;

  constructor() {
    this.#committed = this.#startAt(GENESIS);
  }

  get committed(): ChainedBlock {
    return this.#committed;
  }

  /** The highest quorum certificate whose block this replica has received; null at the genesis. */
  get high(): Certificate | null {
    return this.#highCertificate;
  }

  /**
   * The certificate that caused this replica's last commit, for a peer that has committed only up to height
   * `committed`. The certified block may be on an abandoned fork, in which case no later block proves the
   * commit. Returns null if the peer is not behind, or if the certificate is the highest one, which peers get
   * anyway.
   */
  commitProofFor(committed: SequenceNumber): Certificate | null {
    const isHidden = this.#commitProof !== null && this.#commitProof.view < this.highView;
    return isHidden && committed < this.#committed.seq ? this.#commitProof : null;
  }

  get highView(): View {
    return this.#highCertificate?.view ?? 0;
  }

  /** View of the locked block. This replica votes only for blocks whose parent has at least this view. */
  get lockedView(): View {
    return this.#lockedView;
  }

  /**
   * The block of the highest quorum certificate; null if that block is older than the root of the local tree.
   */
  get tip(): ChainedBlock | null {
    return this.#blocks.get(this.#highCertificate?.digest ?? GENESIS_BLOCK) ?? null;
  }

  /** Number of blocks in the tree. */
  get size(): number {
    return this.#blocks.size;
  }

  get(digest: Digest): ChainedBlock | undefined {
    return this.#blocks.get(digest);
  }

  /** The contents of a block that a peer asks for; undefined if this replica does not have them. */
  contentsOf(digest: Digest): HotStuffBlock | undefined {
    return this.#blocks.get(digest)?.block ?? this.#belowRoot.get(digest);
  }

  /** Keeps a logged block at or below the root until it is pruned. */
  keepBelowRoot(block: HotStuffBlock): void {
    this.#belowRoot.set(block.digest, block);
  }

  /** Adds a block to the tree. Returns null if its parent is missing. */
  add(block: HotStuffBlock): ChainedBlock | null {
    const known = this.#blocks.get(block.digest);
    if (known !== undefined) return known;
    const parent = this.#blocks.get(block.parent);
    if (parent === undefined) return null;
    const { view, seq, digest } = block;
    const link: ChainedBlock = { view, seq, digest, block, parent, isDurable: false };
    this.#blocks.set(digest, link);
    return link;
  }

  /**
   * Applies the certificate of a block in the tree: updates the highest certificate and the lock. Three
   * certified blocks of consecutive views commit the first of them and its ancestors. Returns the newly
   * committed blocks, oldest first.
   */
  certify(certificate: Certificate): readonly ChainedBlock[] {
    const third = present(this.#blocks.get(certificate.digest), "the certified block must be in the tree");
    if (certificate.view > this.highView) this.#highCertificate = certificate;
    const second = third.parent;
    if (second === null) return [];
    this.#lockedView = Math.max(this.#lockedView, second.view);
    const first = second.parent;
    if (first === null || third.view !== second.view + 1 || second.view !== first.view + 1) return [];
    const committed = this.#commit(first);
    if (committed.length > 0) this.#commitProof = certificate;
    return committed;
  }

  /** Whether the block is the highest certified block or one of its ancestors still in the tree. */
  includes({ view, digest }: Pick<BlockPosition, "view" | "digest">): boolean {
    let each = this.tip;
    while (each !== null && each.view > view) each = each.parent;
    return each?.digest === digest;
  }

  /** Prunes the blocks below height `low`, and abandoned forks. */
  prune(low: SequenceNumber): void {
    this.#lowestHeight = low;
    for (const [digest, { seq }] of this.#belowRoot) if (seq < low) this.#belowRoot.delete(digest);
    this.#dropUnneededBlocks();
  }

  /** Prunes abandoned forks once the tree has doubled in size, so that they cannot fill the memory. */
  pruneForks(): void {
    if (this.#blocks.size > this.#blocksMax) this.#dropUnneededBlocks();
  }

  /**
   * Makes the block of a checkpoint the root. Its descendants are kept, and all other blocks are discarded.
   */
  restart(place: BlockPosition): void {
    const later = [...this.#blocks.values()]
      .filter(({ seq }) => seq > place.seq)
      .sort((a, b) => a.seq - b.seq);
    this.#blocks.clear();
    this.#commitProof = null;
    this.#committed = this.#startAt(place);
    for (const { block, isDurable } of later) {
      const link = block && this.add(block);
      if (link) link.isDurable = isDurable;
    }
  }

  /** Restores the lock from the log after a restart. */
  recover(lockedView: View): void {
    this.#lockedView = Math.max(this.#lockedView, lockedView);
  }

  #startAt(place: BlockPosition): ChainedBlock {
    const link: ChainedBlock = { ...place, block: null, parent: null, isDurable: true };
    this.#blocks.set(place.digest, link);
    return link;
  }

  /**
   * Prunes the tree to the blocks at or above the highest certified view, the last committed block, the block
   * whose certificate proves that commit, and their ancestors. A pruned block is fetched again if needed.
   */
  #dropUnneededBlocks(): void {
    const kept = new Set<ChainedBlock>();
    for (const link of this.#blocks.values()) {
      const isProof = link.digest === this.#commitProof?.digest;
      if (link.view >= this.highView || link === this.#committed || isProof)
        this.#addWithAncestors(link, kept);
    }
    for (const [digest, link] of this.#blocks) if (!kept.has(link)) this.#blocks.delete(digest);
    this.#blocksMax = Math.max(BLOCKS_MIN, 2 * kept.size);
  }

  #addWithAncestors(link: ChainedBlock, kept: Set<ChainedBlock>): void {
    for (let each: ChainedBlock | null = link; each !== null && !kept.has(each); each = each.parent) {
      if (each.seq < this.#lowestHeight) return;
      kept.add(each);
      if (each.seq === this.#lowestHeight) each.parent = null;
    }
  }

  #commit(link: ChainedBlock): readonly ChainedBlock[] {
    const fresh: ChainedBlock[] = [];
    let each: ChainedBlock | null = link;
    while (each !== null && each.seq > this.#committed.seq) {
      fresh.push(each);
      each = each.parent;
    }
    if (fresh.length === 0) return fresh;
    if (each?.digest !== this.#committed.digest) {
      throw new InvariantViolation(
        `two chains are committed at height ${this.#committed.seq}: more replicas are faulty than tolerated`,
      );
    }
    this.#committed = link;
    return fresh.reverse();
  }
}
