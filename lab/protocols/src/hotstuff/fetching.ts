import type { Port } from "@destiny/core/effects/port";
import {
  type Digest,
  type Micros,
  peersOf,
  type ReplicaId,
  type SequenceNumber,
  type TimerId,
} from "@destiny/core/kernel/ids";
import type { Transit } from "@destiny/core/kernel/transit";
import { Postponement } from "@destiny/core/kernel/transit-waits";
import type { Chain } from "./chain.ts";
import { answerWith, type HotStuffBlock, type HotStuffBlocks, HotStuffFetch } from "./messages.ts";

/** While blocks wait for links, a request is put off this many times. */
const POSTPONED_MAX = 20;
/** A long fetch gives way to a newer target after this many time-outs in a row, or one for each peer. */
const TIMEOUTS_MAX = 50;

export interface FetchingOptions {
  readonly self: ReplicaId;
  readonly n: number;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  readonly chain: Chain;
  readonly timer: TimerId;
  /** How long a peer has to answer before another one is asked. */
  readonly delay: Micros;
  /** Tells whether a delay may be due to bytes in transit; absent if the driver measures nothing. */
  readonly transit?: Transit | undefined;
  /** The largest gap that is fetched if a state could be, and the most blocks with commands in one fetch. */
  readonly heightsMax: number;
  /** Whether a stable checkpoint above the executed blocks is known. */
  readonly canFetchState: () => boolean;
  /** Called with the fetched blocks, oldest first, once they connect to the local chain. */
  readonly fetched: (blocks: readonly HotStuffBlock[]) => void;
}

interface WantedBlock {
  readonly digest: Digest;
  readonly seq: SequenceNumber;
}

/** Fetches a missing certified block and its missing ancestors, newest first (hotstuff.md 8). */
export class Fetching {
  readonly #options: FetchingOptions;
  readonly #peers: readonly ReplicaId[];
  /** The newest block of the fetch in progress; null if there is none. */
  #target: WantedBlock | null = null;
  /** The target and its ancestors received so far, newest first. */
  #blocks: HotStuffBlock[] = [];
  /** How many of these blocks have commands. */
  #withCommands = 0;
  #peerIndex = 0;
  /** Time-outs since the last block was received. */
  #timeouts = 0;
  readonly #postponement = new Postponement(POSTPONED_MAX);

  constructor(options: FetchingOptions) {
    this.#options = options;
    this.#peers = peersOf(options.self, options.n);
  }

  /** Starts fetching a certified block. `from`, the peer that referred to the block, is asked first. */
  want(wanted: WantedBlock, from: ReplicaId): void {
    if (wanted.seq <= this.#options.chain.committed.seq || this.#isLeftToTransfer(wanted)) return;
    if (this.#target !== null && (this.#target.seq >= wanted.seq || this.#mustFinish(this.#target))) return;
    this.#target = wanted;
    this.#discardBlocks();
    if (this.#waitsForLinks()) return;
    // While the chain advances, each new target restarts this timer, and an anchor has time to arrive.
    if (this.#isFar(wanted)) return this.#options.port.setTimer(this.#options.timer, this.#options.delay);
    // `from` is this replica itself if it formed the certificate or recovered it from the log.
    if (this.#peers.includes(from)) this.#ask(from);
    else this.#askNext();
  }

  onBlocks({ blocks }: HotStuffBlocks): void {
    if (blocks.length === 0) return;
    for (const block of blocks) {
      if (this.#target === null || block.digest !== this.#nextDigest) return;
      this.#blocks.push(block);
      if (block.value.bytes.length > 0) this.#withCommands += 1;
      this.#timeouts = 0;
      if (this.#options.chain.get(block.parent) !== undefined) return this.#finish();
      if (block.seq <= this.#options.chain.committed.seq + 1) return this.stop();
    }
    this.#askNext();
  }

  onTimer(): void {
    this.#timeouts += 1;
    if (this.#target === null || this.#options.chain.get(this.#target.digest) !== undefined) this.stop();
    else if (!this.#waitsForLinks()) this.#askNext();
  }

  /** A long fetch that began anew with each certificate would never end while the chain grows. */
  #mustFinish(target: WantedBlock): boolean {
    const isMoving = this.#blocks.length > 0 && this.#timeouts < Math.max(TIMEOUTS_MAX, this.#peers.length);
    return isMoving && this.#isFar(target);
  }

  #isFar({ seq }: WantedBlock): boolean {
    return seq > this.#options.chain.committed.seq + this.#options.heightsMax;
  }

  #isLeftToTransfer(wanted: WantedBlock): boolean {
    return this.#isFar(wanted) && this.#options.canFetchState();
  }

  /** Sets the timer and returns true if the block can still be on its way: certificates overtake blocks. */
  #waitsForLinks(): boolean {
    const { transit, port, timer, delay } = this.#options;
    if (!this.#postponement.skips(transit?.isAnySending)) return false;
    port.setTimer(timer, delay);
    return true;
  }

  /** Asks the next peer, after a time-out or an incomplete answer. */
  #askNext(): void {
    if (this.#target === null) return;
    if (this.#withCommands > this.#options.heightsMax || this.#isLeftToTransfer(this.#target))
      return this.stop();
    this.#peerIndex += 1;
    this.#ask(this.#peers[this.#peerIndex % this.#peers.length] as ReplicaId);
  }

  /** Cancels the fetch in progress. A block that is still needed must be requested again with `want`. */
  stop(): void {
    if (this.#target === null) return;
    this.#target = null;
    this.#postponement.reset();
    this.#discardBlocks();
    this.#options.port.cancelTimer(this.#options.timer);
  }

  /** Answers a fetch request with the requested block and its ancestors above the given height. */
  serve(to: ReplicaId, { digest, above }: HotStuffFetch): void {
    const { chain, port } = this.#options;
    const answer = answerWith(blockAndAncestors(chain, digest, above));
    if (answer !== null) port.send(to, answer);
  }

  #discardBlocks(): void {
    this.#blocks = [];
    this.#withCommands = 0;
  }

  get #nextDigest(): Digest | undefined {
    return this.#blocks.at(-1)?.parent ?? this.#target?.digest;
  }

  #ask(peer: ReplicaId): void {
    const { port, chain, timer, delay } = this.#options;
    if (this.#nextDigest === undefined) return;
    port.send(peer, new HotStuffFetch({ digest: this.#nextDigest, above: chain.committed.seq }));
    port.setTimer(timer, delay);
  }

  #finish(): void {
    const blocks = this.#blocks.reverse();
    this.stop();
    this.#options.fetched(blocks);
  }
}

function* blockAndAncestors(chain: Chain, digest: Digest, above: SequenceNumber): Iterable<HotStuffBlock> {
  let block = chain.contentsOf(digest);
  while (block !== undefined && block.seq > above) {
    yield block;
    block = chain.contentsOf(block.parent);
  }
}
