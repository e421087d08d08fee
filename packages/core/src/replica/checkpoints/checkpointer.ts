import type { Watermark } from "../../effects/effects.ts";
import type { Digest, ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import type { Orderer, Saved } from "../../ordering/orderer.ts";
import { type CacheUsage, HotNodes } from "../../state-tree/hot-nodes.ts";
import type { NodeStore } from "../../state-tree/node-store.ts";
import { FetchAnchor } from "../../wire/members/handover.ts";
import { Anchor } from "../../wire/peers/anchor.ts";
import type { Message } from "../../wire/peers/messages.ts";
import { CheckpointProof, CheckpointSig } from "../../wire/peers/progress.ts";
import { FetchNodes, StateDeclined, StatePages } from "../../wire/peers/state-transfer.ts";
import type { PartContext } from "../base/part-context.ts";
import { HELP_TIMER, STATUS_TIMER, TAKING_TIMER, TRANSFER_TIMER } from "../base/root-timers.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import { Anchors } from "./anchors.ts";
import { Checkpoints } from "./checkpoints.ts";
import type { OlderCheckpoint, TakenState, Taking } from "./forms/taken-state.ts";
import { TreeForm } from "./forms/tree-form.ts";
import { type ProvenEntry, proveEntry } from "./proven-entry.ts";
import { Snapshots, UNSTABLE_MAX } from "./transfer/snapshots.ts";
import { StateTransfer, type TransferProgress } from "./transfer/state-transfer.ts";
import { TransferTrigger } from "./transfer/transfer-trigger.ts";
import type { TreeCollecting } from "./transfer/tree-collecting.ts";
import { TransferBase } from "./transfer-base.ts";

/**
 * Bytes of a checkpoint that are hashed and written in one slice, which takes one or two milliseconds. Slices
 * are small because a command needs many consecutive events, and a slice can delay each of them.
 */
const SLICE_BYTES = 131_072;
/** The slice size for writing changes early, between checkpoints. No timer drives those slices. */
const EARLY_WRITE_BYTES = 524_288;
/** Queued commands of at most this size are proposed even while the disk is behind. */
const SMALL_QUEUE_BYTES = 16_384;
/** Delay until the next slice, unless another event comes first. */
const SLICE_DELAY = 1_000;

interface CheckpointerParts {
  /** The store that holds the nodes of the state tree. */
  readonly nodes: NodeStore;
  readonly orderer: Orderer;
  readonly silence: { readonly unheard: ReadonlySet<ReplicaId> };
  readonly proofs: { retire(stable: SequenceNumber, keptSlots: number): void };
  /** Is told when a state transfer has installed the state after a slot, counted from the genesis. */
  readonly upcalls: { installed(seq: SequenceNumber): void };
}

/** A state to restart from, as an effect of type `save-checkpoint` has saved it. */
export interface RestoredCheckpoint {
  readonly seq: SequenceNumber;
  readonly pages: readonly Uint8Array[];
  /** Earlier checkpoints that the disk still holds, oldest first. */
  readonly older?: readonly OlderCheckpoint[];
}

/** A checkpoint whose digest is not known yet. */
interface PendingCheckpoint {
  readonly seq: SequenceNumber;
  readonly part: Uint8Array;
  readonly taking: Taking;
}

/**
 * Manages checkpoints and state transfer (dqbft.md 5). `take` hashes and saves the state in slices.
 * `Checkpoints` collects shares into a proof, `Anchors` makes an anchor of the proof, and `afterEvent` truncates
 * the log. `Snapshots` serves saved states. When `TransferTrigger` finds this replica too far behind,
 * `StateTransfer` fetches a state.
 */
export class Checkpointer {
  readonly #context: PartContext;
  readonly #state: ExecutionState;
  readonly #parts: CheckpointerParts;
  readonly #nodes: HotNodes;
  readonly #form: TreeForm;
  #pending: PendingCheckpoint | null = null;
  #isTimerSet = false;
  #isBusy = false;
  #transfers = 0;
  /** The slot of the newest proof whose anchor this replica has asked for. */
  #askedSeq: SequenceNumber = 0;
  readonly #checkpoints: Checkpoints;
  readonly #anchors: Anchors;
  readonly #snapshots: Snapshots;
  readonly #transfer: StateTransfer;
  readonly #base: TransferBase;
  readonly #trigger: TransferTrigger;
  #checkpoint: { readonly seq: SequenceNumber; readonly root: Digest | null } = { seq: 0, root: null };
  /** The orderer's part of a restored state. `start` hands it to the orderer. */
  #restoredPart: Uint8Array | null = null;

  constructor(context: PartContext, state: ExecutionState, parts: CheckpointerParts) {
    const { self, faults, parameters, hash, port, jobs, transit } = context;
    const { nodes: store, orderer } = parts;
    const { unheard } = parts.silence;
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
    this.#nodes = new HotNodes(hash, store);
    this.#form = new TreeForm(this.#nodes, state);
    this.#base = new TransferBase({ hash, store, nodes: this.#nodes, form: this.#form });
    this.#anchors = new Anchors(port, hash);
    const proven = (proof: CheckpointProof): void => this.#anchors.onProof(proof);
    const { orderWindow: window, checkpointPeriod: period } = parameters;
    this.#checkpoints = new Checkpoints({ self, faults, port, jobs, window, period, unheard, proven });
    const newest = (): Anchor | null => this.#anchors.newest;
    this.#snapshots = new Snapshots({ port, newest, links: transit?.links, later: () => this.#setTimer() });
    this.#trigger = new TransferTrigger(window, transit);
    this.#transfer = new StateTransfer({
      self,
      n: faults.n,
      port,
      timer: TRANSFER_TIMER,
      newest,
      transit,
      delay: parameters.pullDelay,
      executed: () => orderer.executed,
      abandon: ({ written }) => this.#base.onAbandoned(written),
      isBehind: () => store.isBehind,
      collect: (anchor, before) => this.#base.collect(anchor, before, this.#checkpoint.seq),
      install: (anchor, collected) => this.#install(anchor, collected),
    });
  }

  /** Newest checkpoint taken here, or installed, and its digest. */
  get checkpoint(): { readonly seq: SequenceNumber; readonly root: Digest | null } {
    return this.#checkpoint;
  }

  /** The slot of the newest local checkpoint at or below a stable checkpoint. */
  get settled(): SequenceNumber {
    return this.#checkpoints.settled;
  }

  /**
   * The digest of the tree with which the epoch has ended; null until a checkpoint at or after the end is
   * saved.
   */
  get finalState(): Digest | null {
    return this.#isFinal(this.#checkpoint.seq) ? (this.#form.saved?.digest ?? null) : null;
  }

  get cache(): CacheUsage {
    return this.#nodes.usage;
  }

  get anchors(): Anchors {
    return this.#anchors;
  }

  /** The progress of the running state transfer; null if none runs. */
  get transfer(): TransferProgress | null {
    return this.#transfer.progress;
  }

  /** The number of states that were fetched and installed. */
  get transfers(): number {
    return this.#transfers;
  }

  /** Whether a state transfer is running and has recently made progress. */
  get isFetching(): boolean {
    return this.#transfer.isMoving;
  }

  /** Proves a key's value at the newest stable checkpoint; null if that state is no map, or is not here. */
  prove(key: Uint8Array): ProvenEntry | null {
    const { service, traits } = this.#state;
    const anchor = this.#anchors.newest;
    if (service.moveInto === undefined || anchor === null) return null;
    return proveEntry(key, anchor, this.#snapshots.at(anchor.seq), { hash: this.#context.hash, traits });
  }

  /** Whether `bytes` of queued commands must wait, because the disk is behind with writing the state. */
  holds(bytes: number): boolean {
    return bytes > SMALL_QUEUE_BYTES && this.#parts.nodes.isBehind;
  }

  /**
   * Whether a stable checkpoint proves that peers have executed more slots than this replica, or the next one
   * is awaited to skip them.
   */
  get behind(): boolean {
    if (this.#trigger.isReplayPaused) return true;
    return Math.max(this.#checkpoints.settled, this.#anchors.stable) > this.#parts.orderer.executed;
  }

  /** Whether a local checkpoint is not stable yet. */
  get waiting(): boolean {
    return this.#checkpoints.waiting;
  }

  /** Whether the next slot must wait, because `UNSTABLE_MAX` local checkpoints lie above the newest anchor. */
  awaitsAnchor(): boolean {
    const { stable } = this.#anchors;
    const pending = this.#pending !== null && this.#pending.seq > stable ? 1 : 0;
    if (this.#snapshots.countAbove(stable) + pending < UNSTABLE_MAX) return false;
    this.#checkpoints.hurry();
    this.#askForAnchor();
    return true;
  }

  /** Whether {@link afterEvent} has work to do even after an event of the orderer that executes nothing. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Begins the checkpoint after the executed slot `seq`. `part` is the orderer's part of the state. */
  take(seq: SequenceNumber, part: Uint8Array): void {
    this.#isBusy = true;
    this.#hashSlice(Number.POSITIVE_INFINITY); // Finishes the previous checkpoint, if it is pending.
    this.#context.history?.onCheckpoint(seq, part);
    this.#form.forget(this.#base.takeOrphanIds());
    this.#pending = { seq, part, taking: this.#form.take(part) };
    this.#hashSlice(SLICE_BYTES);
  }

  /** Loads the saved state, directly after construction. Throws DecodeError if the state is invalid. */
  restore({ seq, pages, older = [] }: RestoredCheckpoint): void {
    const { part, taken } = this.#form.restore(pages);
    for (const each of older) this.#snapshots.onSaved(each.seq, this.#form.olderSnapshot(each, pages));
    this.#snapshots.onSaved(seq, taken.snapshot);
    // The checkpoint at slot 0 is the previous epoch's final state. Its orderer's part is void in this epoch.
    if (seq === 0) return;
    this.#restoredPart = part;
    this.#checkpoint = { seq, root: taken.root };
    this.#anchors.onTaken(seq, { part, ...taken.opening }, null);
  }

  /** Restores an anchor from this replica's log. */
  recover(anchor: Anchor): void {
    this.#anchors.recover(anchor);
  }

  /** Signs a share for the restored checkpoint, and returns the state that the orderer restarts from. */
  start(): Omit<Saved, "records"> {
    const { seq, root } = this.#checkpoint;
    if (root !== null) this.#checkpoints.startFrom(seq, root);
    const part = this.#restoredPart;
    this.#restoredPart = null;
    return { part, anchor: this.#anchors.newest };
  }

  /** Handles a message of checkpointing or state transfer. Returns false for any other message. */
  receive(from: ReplicaId, message: Message): boolean {
    if (message instanceof Anchor) this.#onAnchor(from, message);
    else if (message instanceof CheckpointSig) this.#checkpoints.onCheckpointSig(from, message);
    else if (message instanceof CheckpointProof) this.#checkpoints.onCheckpointProof(message);
    else if (message instanceof FetchNodes) this.#snapshots.onFetch(from, message);
    else if (message instanceof StateDeclined || message instanceof StatePages)
      this.#transfer.onAnswer(from, message);
    else return false;
    return true;
  }

  /** Called when an instance skips to a stable checkpoint above the executed slots. */
  onOutrun(anchor: Anchor): void {
    this.#isBusy = true;
    if (this.#anchors.onAnchor(anchor)) this.#trigger.onOutrun(anchor);
  }

  /** Does the work for which a timer of the replica has expired. */
  onTimer(timer: TimerId): void {
    switch (timer) {
      case TRANSFER_TIMER:
        return this.#transfer.tick();
      case HELP_TIMER:
        return this.#checkpoints.tick();
      case TAKING_TIMER:
        this.#isTimerSet = false;
        this.#snapshots.proceed();
        return this.#hashSlice(SLICE_BYTES);
      case STATUS_TIMER:
        this.#trigger.tick(this.#parts.orderer.executed, this.#anchors.newest);
        this.#snapshots.tick();
        return this.#transfer.renew();
    }
  }

  /**
   * Runs outside any call of an instance: continues hashing, truncates the log below stable checkpoints, and starts a
   * state transfer if one is needed.
   */
  afterEvent(): void {
    const { transit, parameters } = this.#context;
    const { orderer, proofs } = this.#parts;
    this.#nodes.check();
    this.#nodes.reuseEvicted();
    if (this.#pending === null) this.#form.writeEarly(EARLY_WRITE_BYTES);
    else this.#hashSlice(SLICE_BYTES);
    for (let coverage = this.#anchors.takeCoverage(); coverage; coverage = this.#anchors.takeCoverage()) {
      this.#retireLog(orderer.stabilise(coverage.anchor, coverage.part));
      proofs.retire(this.#state.epoch.slotsBefore + coverage.seq, parameters.checkpointPeriod);
    }
    const { executed } = orderer;
    const isBehind = this.#anchors.stable > executed;
    this.#isBusy = isBehind || this.#pending !== null || this.#form.isWritingEarly;
    if (isBehind && this.#trigger.isUrgent(executed, this.#anchors.newest)) this.#transfer.start();
    if (transit === undefined) return;
    if (transit.missedBytes.size > 0) this.#weighReplay(executed);
    transit.isFetchingState = this.#trigger.isReplayPaused || (isBehind && this.isFetching);
  }

  /**
   * The proof of a checkpoint that this replica has not reached makes no anchor. A replica whose execution
   * waits for an anchor therefore asks for one, which is faster than the next status.
   */
  #askForAnchor(): void {
    const proven = this.#checkpoints.proof?.seq ?? 0;
    const { stable } = this.#anchors;
    if (proven <= Math.max(stable, this.#askedSeq)) return;
    this.#askedSeq = proven;
    this.#context.port.broadcast(new FetchAnchor({ stable }));
  }

  #weighReplay(executed: SequenceNumber): void {
    if (!this.#transfer.active)
      this.#trigger.weigh(executed, this.#anchors.stable, this.#form.saved?.length ?? 0);
  }

  #hashSlice(bytes: number): void {
    if (this.#pending === null) return;
    const { seq, part, taking } = this.#pending;
    const taken = taking.advance(bytes);
    if (taken === null) return this.#setTimer();
    this.#pending = null;
    this.#context.history?.onRoot(seq, taken.root);
    this.#save(seq, taken, this.#isFinal(seq));
    this.#checkpoints.onTaken(seq, taken.root);
    this.#anchors.onTaken(seq, { part, ...taken.opening }, this.#checkpoints.proof);
  }

  #isFinal(seq: SequenceNumber): boolean {
    const { finalSlot, slotsBefore } = this.#state.epoch;
    return finalSlot !== null && slotsBefore + seq >= finalSlot;
  }

  #setTimer(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#context.port.setTimer(TAKING_TIMER, SLICE_DELAY);
  }

  #save(seq: SequenceNumber, { root, saved, snapshot }: TakenState, first = false): void {
    if (this.#transfer.progress === null) this.#base.release();
    const kept = this.#snapshots.onSaved(seq, snapshot, this.#base.seq);
    this.#checkpoint = { seq, root };
    const loose = [...this.#transfer.written];
    const nodes = loose.length > 0 && saved.nodes !== undefined && { nodes: { ...saved.nodes, loose } };
    this.#context.outbox.push({
      type: "save-checkpoint",
      checkpoint: { seq, ...saved, ...nodes, kept, first },
    });
  }

  #onAnchor(from: ReplicaId, anchor: Anchor): void {
    if (!this.#anchors.onAnchor(anchor)) return this.#context.port.report(from, Misbehaviour.BadCertificate);
    this.#checkpoints.onCheckpointProof(anchor.proof);
  }

  /**
   * Installs a fetched state. Every page was verified against the certified root, so a failure here is a bug.
   * The state is saved atomically before any record that depends on it: a crash leaves the old state or the
   * new one.
   */
  #install(anchor: Anchor, collected: TreeCollecting): void {
    const { seq, proof, part } = anchor;
    this.#pending = null;
    const taken = this.#form.install(anchor, collected);
    invariant(taken.root === proof.root, `the state installed at slot ${seq} is not the certified one`);
    this.#context.history?.onInstalled(seq);
    this.#save(seq, taken, true);
    this.#trigger.onInstalled();
    this.#transfers += 1;
    this.#parts.upcalls.installed(this.#state.epoch.slotsBefore + seq);
    this.#anchors.onTaken(seq, { part, ...taken.opening }, proof);
    this.#retireLog(this.#parts.orderer.stabilise(anchor, null));
    this.#checkpoints.onInstalled(proof);
  }

  #retireLog(watermarks: readonly Watermark[]): void {
    if (watermarks.length > 0) this.#context.outbox.push({ type: "retire", watermarks });
  }
}
