import { ShareCollection } from "../../effects/share-collection.ts";
import type { Digest, ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import type { Delivery, Orderer, OrderingProtocol } from "../../ordering/orderer.ts";
import type { Parameters } from "../../parameters.ts";
import type { ExecutionClaim } from "../../wire/claim.ts";
import { ExecProof, ExecSig } from "../../wire/peers/messages.ts";
import type { PartContext } from "../base/part-context.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { Answered, Execution, ReplyStyle } from "../execution/executor.ts";
import { LateProofs, type ProofResponder } from "./late-proofs.ts";
import { ENTRIES, ResultComparison, type ResultComparisonOptions } from "./result-comparison.ts";

interface ProofsContext extends PartContext {
  readonly replies: ReplyStyle;
  readonly lastCalls?: ResultComparisonOptions["lastCalls"] | undefined;
}

interface ProofsParts {
  readonly orderer: Pick<Orderer, "executed" | "proofWait">;
  readonly responder: ProofResponder;
}

/** The most entries that one slot of this ordering can have. */
export function entriesMaxOf(
  ordering: Pick<OrderingProtocol, "entriesMax">,
  n: number,
  parameters: Parameters,
): number {
  // Most slots hold a list of references, or one round with an entry for each instance.
  return Math.max(parameters.orderEntriesMax, n, ordering.entriesMax?.(n, parameters) ?? 0);
}

const NO_REQUESTS: readonly Answered[] = [];

/** The shares and the proof for one entry (one batch of a slot). */
class Entry {
  readonly shares: ShareCollection = new ShareCollection();
  /** The local results of the entry; null until this replica has executed the entry. */
  execution: Execution | null = null;
  coordinator: ReplicaId = 0;
  share: Uint8Array | null = null;
  /** A proof combined locally is verified; a proof received from a peer is not. */
  proof: ExecProof | null = null;
  isCombinedHere = false;
  /** Proofs that arrived before this replica executed the entry, by sender. */
  earlyProofs: Map<ReplicaId, ExecProof> | null = null;
  /** The answered requests whose clients get a peer's proof from this replica. */
  waiting: readonly Answered[] = NO_REQUESTS;
  /** The peer whose message created this record; null once this replica has executed the entry. */
  creator: ReplicaId | null = null;
  /** The number of ticks without a proof since this replica executed the entry. */
  age = 0;
}

/** Maximum number of entries that are not executed yet and that one peer's messages have created. */
const CREATED_PER_PEER_MAX = 16_384;
/** Maximum number of unproven entries that one tick handles. */
const RESENDS_PER_TICK_MAX = 64;

/**
 * Collects proofs of execution (linear-hybster.md 5; paper 4.3.2). After executing an entry, each replica
 * signs the root of the results and sends the share to the entry's coordinator, the collector of rank 0. A
 * collector combines f + 1 shares, broadcasts the proof and has the clients answered. While no proof arrives,
 * `tick` sends the share to the collectors of higher ranks.
 */
export class ExecutionProofs {
  /** Is told of shares and proofs for other results. */
  readonly comparison: ResultComparison | undefined;
  /** Makes proofs again for repeated requests. It also gets every share that a peer sends. */
  readonly late: LateProofs | undefined;
  readonly #context: ProofsContext;
  readonly #parts: ProofsParts;
  readonly #slotsBefore: number;
  readonly #entriesMax: number;
  readonly #entries = new Map<number, Entry>();
  /** For each peer, the number of entries that have this peer as their `creator`. */
  readonly #createdByPeer = new Map<ReplicaId, number>();
  /** Last slot that is known to be completely executed. */
  #executed: SequenceNumber = 0;
  #unprovenCount = 0;

  constructor(context: ProofsContext, { epoch: { slotsBefore } }: ExecutionState, parts: ProofsParts) {
    const { faults, port, ordering, parameters, lastCalls } = context;
    const hasProofs = context.replies === "proven";
    const executed = (): SequenceNumber => slotsBefore + parts.orderer.executed;
    this.#context = context;
    this.#parts = parts;
    this.#slotsBefore = slotsBefore;
    this.#entriesMax = entriesMaxOf(ordering, faults.n, parameters);
    this.comparison =
      lastCalls && new ResultComparison({ faults, port, hasProofs, slotsBefore, executed, lastCalls });
    this.late = hasProofs ? new LateProofs(context, parts.responder) : undefined;
  }

  /** Whether an executed entry has no proof yet. */
  get waiting(): boolean {
    return this.#unprovenCount > 0;
  }

  proof(seq: SequenceNumber, entry: number): ExecProof | null {
    return this.#entries.get(seq * ENTRIES + entry)?.proof ?? null;
  }

  /** The proof of an entry if this replica has combined it, and therefore verified it. */
  verifiedProof(seq: SequenceNumber, index: number): ExecProof | null {
    const entry = this.#entries.get(seq * ENTRIES + index);
    return entry?.isCombinedHere === true ? entry.proof : null;
  }

  /**
   * Figure 6 of the DQBFT paper, ExecSig: signs the root of an executed entry's results, and sends the share
   * to the collector. `waiting` are the answered requests whose clients may be connected to this replica and
   * not to the collector.
   */
  onExecuted(delivery: Delivery, execution: Execution, waiting: readonly Answered[] = NO_REQUESTS): void {
    const entry = this.#findOrCreateEntry(delivery.seq, delivery.entry);
    this.#releaseCreatorQuota(entry);
    entry.waiting = waiting;
    this.#executed = delivery.seq - 1; // Later entries of this slot may not have executed yet.
    entry.execution = execution;
    entry.coordinator = delivery.coordinator;
    this.#unprovenCount += 1;
    if (entry.coordinator === this.#context.self)
      this.#parts.orderer.proofWait?.begin(delivery.seq, delivery.value.bytes.length);
    const earlyProofs = entry.earlyProofs?.get(delivery.coordinator);
    if (earlyProofs !== undefined) this.#acceptProof(entry, delivery.coordinator, earlyProofs);
    entry.earlyProofs = null;
    const claim = claimOf(delivery.seq, delivery.entry, execution.root);
    this.#context.jobs.certify(claim, (result) => {
      if (result.type === "certified") this.#onCertified(entry, claim, result.share);
    });
  }

  onExecSig(from: ReplicaId, message: ExecSig): void {
    const { port } = this.#context;
    if (this.#isOutsideWindow(message)) return port.report(from, Misbehaviour.OutsideWatermarks);
    this.late?.onExecSig(from, message);
    const entry = this.#entryForPeer(from, message);
    if (entry === null) return;
    if (entry.proof === null && entry.execution !== null && entry.execution.root !== message.root)
      this.comparison?.onOtherRoot(message);
    const again = !entry.shares.add(from, message.root, message.share);
    // A peer that repeats its share, or sends it to a fallback collector, has missed the proof: the peer was
    // disconnected or has restarted.
    const ours = entry.coordinator === this.#context.self;
    if (entry.proof !== null && entry.execution !== null && (again || !ours))
      return port.send(from, entry.proof);
    this.#combine(entry, message.seq, message.entry);
  }

  /** Handles a peer's proof without verifying it. Clients verify proofs, and also receive a plain reply. */
  onExecProof(from: ReplicaId, message: ExecProof): void {
    const entry = this.#isOutsideWindow(message) ? null : this.#entryForPeer(from, message);
    if (entry === null) return;
    if (entry.execution !== null) return this.#acceptProof(entry, from, message);
    entry.earlyProofs ??= new Map();
    entry.earlyProofs.set(from, message);
  }

  /**
   * Resends the shares of unproven entries, oldest first: to the collector of the next rank, and after rank f
   * to all replicas with exponential back-off.
   */
  tick(): void {
    let resends = 0;
    for (const [key, entry] of this.#entries) {
      const { execution, share } = entry;
      if (entry.proof !== null || execution === null || share === null) continue;
      if (resends === RESENDS_PER_TICK_MAX) return;
      resends += 1;
      entry.age += 1;
      const seq = Math.floor(key / ENTRIES);
      const index = key % ENTRIES;
      // The first tick is skipped, because the entry may have executed just before it.
      if (entry.age > 1)
        this.#sendToNextCollector(entry, new ExecSig({ seq, entry: index, root: execution.root, share }));
    }
  }

  /** Forgets the entries that a stable checkpoint covers, except the proofs of its last `keptSlots` slots. */
  retire(stable: SequenceNumber, keptSlots = 0): void {
    this.comparison?.retire(stable);
    const seq = stable - keptSlots;
    this.#parts.orderer.proofWait?.endUpTo(seq);
    for (const [key, entry] of this.#entries) {
      if (Math.floor(key / ENTRIES) > seq) continue;
      if (entry.execution !== null && entry.proof === null) this.#unprovenCount -= 1;
      entry.execution = null; // A running job may still refer to the entry.
      this.#releaseCreatorQuota(entry);
      this.#entries.delete(key);
    }
  }

  /** Sets the last executed slot after a restart or a state transfer. */
  startFrom(seq: SequenceNumber): void {
    this.#executed = seq;
  }

  #onCertified(entry: Entry, claim: ExecutionClaim, share: Uint8Array): void {
    entry.share = share;
    entry.shares.add(this.#context.self, claim.root, share);
    const { seq, root } = claim;
    this.#sendTo(entry.coordinator, new ExecSig({ seq, entry: claim.entry, root, share }));
    this.#combine(entry, seq, claim.entry);
  }

  #sendToNextCollector(entry: Entry, message: ExecSig): void {
    const { f, n } = this.#context.faults;
    const rank = entry.age - 1;
    if (rank <= f) this.#sendTo((entry.coordinator + rank) % n, message);
    else if ((rank & (rank - 1)) === 0) this.#context.port.broadcast(message);
  }

  #sendTo(collector: ReplicaId, message: ExecSig): void {
    if (collector !== this.#context.self) this.#context.port.send(collector, message);
  }

  /**
   * Figure 6, ExecProof: combines shares once enough match the local result, and sends the proof to all
   * replicas and to the clients. Before local execution the correct root is unknown.
   */
  #combine(entry: Entry, seq: SequenceNumber, index: number): void {
    const { faults, jobs, port, observer } = this.#context;
    if (entry.proof !== null || entry.execution === null) return;
    const { root, answered } = entry.execution;
    const shares = entry.shares.acquire(root, faults.oneCorrect);
    if (shares === null) return;

    jobs.combineFrom(entry.shares, claimOf(seq, index, root), shares, (aggregate) => {
      if (entry.proof !== null) return;
      if (aggregate === null) return this.#combine(entry, seq, index);
      const proof = new ExecProof({ seq, entry: index, root, aggregate });
      entry.isCombinedHere = true;
      this.#storeProof(entry, proof);
      port.broadcast(proof);
      observer?.onProven(seq, index);
      this.#parts.responder.onCollected(proof, answered);
    });
  }

  /**
   * Accepts a peer's proof only from a collector whose rank has been reached. Proofs are unverified, so any
   * faulty peer could otherwise stop the fallback with a forged one.
   */
  #acceptProof(entry: Entry, from: ReplicaId, proof: ExecProof): void {
    const { n } = this.#context.faults;
    const rank = (from - entry.coordinator + n) % n;
    if (entry.proof !== null) return;
    const differs = entry.execution?.root !== proof.root;
    if (differs) this.comparison?.onOtherRoot(proof);
    if (rank > Math.max(0, entry.age - 1)) return;
    if (differs) {
      return this.#context.port.report(from, Misbehaviour.WrongResult);
    }
    if (entry.waiting.length > 0) this.#parts.responder.onProven(proof, entry.waiting);
    this.#storeProof(entry, proof);
  }

  #storeProof(entry: Entry, proof: ExecProof): void {
    entry.proof = proof;
    if (entry.execution === null) return;
    this.#unprovenCount -= 1;
    if (entry.coordinator === this.#context.self) this.#parts.orderer.proofWait?.end(proof.seq);
    // Releases the results, which can be large.
    entry.execution = { root: entry.execution.root, answered: [] };
    entry.waiting = NO_REQUESTS;
  }

  #isOutsideWindow({ seq, entry }: ExecSig | ExecProof): boolean {
    // Slots without commands are not reported to `onExecuted`.
    const executed = Math.max(this.#executed, this.#slotsBefore + this.#parts.orderer.executed);
    return entry >= this.#entriesMax || seq > executed + this.#context.parameters.orderWindow;
  }

  /**
   * The entry that a peer's message names. Null if the entry is executed and forgotten, or the peer has
   * created too many.
   */
  #entryForPeer(from: ReplicaId, { seq, entry: index }: ExecSig | ExecProof): Entry | null {
    const known = this.#entries.get(seq * ENTRIES + index);
    if (known !== undefined) return known;
    const created = this.#createdByPeer.get(from) ?? 0;
    if (seq <= this.#executed || created >= CREATED_PER_PEER_MAX) return null;
    this.#createdByPeer.set(from, created + 1);
    const entry = this.#findOrCreateEntry(seq, index);
    entry.creator = from;
    return entry;
  }

  #releaseCreatorQuota(entry: Entry): void {
    if (entry.creator === null) return;
    this.#createdByPeer.set(entry.creator, (this.#createdByPeer.get(entry.creator) ?? 0) - 1);
    entry.creator = null;
  }

  #findOrCreateEntry(seq: SequenceNumber, index: number): Entry {
    const key = seq * ENTRIES + index;
    let entry = this.#entries.get(key);
    if (entry === undefined) {
      entry = new Entry();
      this.#entries.set(key, entry);
    }
    return entry;
  }
}

function claimOf(seq: SequenceNumber, entry: number, root: Digest): ExecutionClaim {
  return { type: "execution", seq, entry, root };
}
