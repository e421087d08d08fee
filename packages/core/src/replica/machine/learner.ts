import type { EpochNews, LogRecord } from "../../effects/effects.ts";
import { type Outbox, Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import {
  type Digest,
  type InstanceId,
  type ReplicaId,
  ROOT,
  type SequenceNumber,
  type TimerId,
} from "../../kernel/ids.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import type { PeerLinks } from "../../kernel/peer-links.ts";
import { Transit } from "../../kernel/transit.ts";
import type { Parameters } from "../../parameters.ts";
import { HotNodes } from "../../state-tree/hot-nodes.ts";
import type { Branch } from "../../state-tree/node.ts";
import { MemoryNodes, type NodeStore } from "../../state-tree/node-store.ts";
import type { Check } from "../../wire/check.ts";
import type { Request } from "../../wire/clients/request.ts";
import { FetchAnchor } from "../../wire/members/handover.ts";
import { Anchor, anchorCheck, openAnchor } from "../../wire/peers/anchor.ts";
import { Forward } from "../../wire/peers/forward.ts";
import type { Message } from "../../wire/peers/messages.ts";
import { Milestones } from "../../wire/peers/milestones.ts";
import { CheckpointProof } from "../../wire/peers/progress.ts";
import { FetchNodes, StateDeclined, StatePages } from "../../wire/peers/state-transfer.ts";
import type { Hash } from "../../wire/value.ts";
import type { MemoryOrigin } from "../base/rollback-detection.ts";
import { STATUS_TIMER, TRANSFER_TIMER } from "../base/root-timers.ts";
import type { RestoredCheckpoint } from "../checkpoints/checkpointer.ts";
import { isTreeOnDisk, rootIn, savedTransfer, TREE_LEAVES } from "../checkpoints/forms/tree-form.ts";
import { indexLeft } from "../checkpoints/transfer/left-nodes.ts";
import { Snapshots } from "../checkpoints/transfer/snapshots.ts";
import { StateTransfer, type TransferProgress } from "../checkpoints/transfer/state-transfer.ts";
import { TreeCollecting } from "../checkpoints/transfer/tree-collecting.ts";
import { TreeSnapshot } from "../checkpoints/transfer/tree-snapshot.ts";
import type { Driven } from "./driven.ts";

/**
 * A joining machine that has fetched this many checkpoints counts as caught up, even if the members write
 * faster than it fetches.
 */
const TRANSFERS_MAX = 4;
/** Status periods for which a joining machine waits for a newer checkpoint after a long transfer. */
const IDLE_PERIODS_MAX = 5;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/**
 * The reason why a machine runs a learner.
 * - `joining`: the pending change names the machine as a future member.
 * - `member`: the machine belongs to this epoch, but lacks the state with which the epoch began.
 * - `leaving`: the machine belonged to the previous epoch, and serves that epoch's final state.
 */
export type LearnerRole = "joining" | "member" | "leaving";

export interface LearnerOptions {
  /** A member's position, or a guest's id, which is at least n. */
  readonly self: ReplicaId;
  readonly role: LearnerRole;
  readonly faults: FaultModel;
  readonly parameters: Parameters;
  readonly hash: Hash;
  readonly outbox: Outbox;
  /** The driver's measurements of its links; absent if it makes none. */
  readonly links?: PeerLinks | undefined;
  /** The digest of the tree with which the epoch began; null if the epoch began without a state. */
  readonly firstState: Digest | null;
  /** The number of machines that have left with the previous epoch. Their ids follow those of the members. */
  readonly leavers: number;
  readonly memory?: MemoryOrigin | undefined;
}

/**
 * Whether a member can run a `Replica` on this saved checkpoint. If not, the member must first run a
 * `Learner`. Throws `DecodeError`.
 */
export function holdsState(
  saved: RestoredCheckpoint | null,
  { firstState, hash }: Pick<LearnerOptions, "firstState" | "hash">,
  nodes: NodeStore,
): boolean {
  if (firstState === null || (saved?.seq ?? 0) > 0) return true;
  return saved !== null && rootOf(saved, new HotNodes(hash, nodes))?.digest === firstState;
}

/**
 * Fetches and serves certified states, but neither votes nor executes (docs/design.md#epochs). In every status
 * period the learner asks the members for their newest stable checkpoint. Until the epoch has a stable
 * checkpoint, the learner fetches the state with which the epoch began.
 */
export class Learner implements Driven {
  readonly #options: LearnerOptions;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  readonly #store: NodeStore;
  readonly #nodes: HotNodes;
  readonly #snapshots: Snapshots;
  readonly #transfer: StateTransfer;
  #newest: Anchor | null;
  /** The saved tree, whose nodes the next transfer reuses. */
  #root: Branch | null = null;
  /**
   * The slot of the checkpoint that the saved tree represents; -1 if the tree is no checkpoint of this epoch.
   */
  #savedSeq: SequenceNumber = -1;
  #orphanIds: readonly number[];
  #transferCount = 0;
  /** Status periods since the running transfer began, or since the last one ended. */
  #statusPeriods = 0;
  /** Whether the last transfer ended within two status periods. */
  #wasQuick = false;
  #readyRequest: Request | null = null;
  #isDone = false;

  constructor(options: LearnerOptions) {
    const { self, role, faults, parameters, hash, outbox, firstState, leavers, links } = options;
    this.#options = options;
    const port = new Port(outbox, ROOT);
    this.#port = port;
    this.#store = outbox.nodes ?? new MemoryNodes();
    this.#orphanIds = this.#store.left;
    this.#nodes = new HotNodes(hash, this.#store);
    this.#newest = firstState === null ? null : firstAnchor(firstState);
    // The first anchor has no certificate, so it must not be offered to peers.
    this.#snapshots = new Snapshots({ port, links, newest: () => null });
    this.#transfer = new StateTransfer({
      self,
      port,
      timer: TRANSFER_TIMER,
      delay: parameters.pullDelay,
      transit: links && new Transit(self, faults, links, parameters.suspicionDelay),
      // Only members can fetch from the machines that have left, because guests have links to members only.
      n: faults.n + (role === "member" ? leavers : 0),
      executed: () => this.#savedSeq,
      newest: () => this.#newest,
      isBehind: () => this.#store.isBehind,
      collect: (anchor, before) => this.#startCollecting(anchor, before),
      install: (anchor, collected) => this.#install(anchor, collected),
    });
  }

  /** The newest checkpoint that is complete here, and the transfer that is running. */
  status(): { readonly held: SequenceNumber | null; readonly transfer: TransferProgress | null } {
    return { held: this.#savedSeq < 0 ? null : this.#savedSeq, transfer: this.#transfer.progress };
  }

  /** Sends a `Ready` to the members, now and in every status period. */
  sayReady(request: Request): void {
    this.#readyRequest = request;
    this.#port.broadcast(new Forward(request));
  }

  admits(_from: ReplicaId, instance: InstanceId, message: Message): boolean {
    return this.checks(instance, message) !== null;
  }

  checks(instance: InstanceId, message: Message): readonly Check[] | null {
    if (instance !== ROOT) return null;
    if (message instanceof Anchor) return [anchorCheck(this.#options.faults, message)];
    return [FetchNodes, StatePages, StateDeclined, Milestones].some((kind) => message instanceof kind)
      ? []
      : null;
  }

  receive(from: ReplicaId, _instance: InstanceId, message: Message): void {
    if (message instanceof Anchor) this.#onAnchor(from, message);
    else if (message instanceof FetchNodes) this.#onFetch(from, message);
    else if (message instanceof StatePages || message instanceof StateDeclined)
      this.#transfer.onAnswer(from, message);
    // A member that has started signs nothing until enough peers have answered its request for milestones.
    else if (message instanceof Milestones && message.asks && from < this.#options.faults.n)
      this.#port.send(from, this.#emptyMilestones(false));
    this.#proceed();
  }

  /** A learner serves no clients and starts no jobs. */
  submit(): void {}
  reassign(): void {}
  complete(): void {}

  /** Called when one of the learner's timers has expired. */
  expire(_instance: InstanceId, timer: TimerId): void {
    if (timer === TRANSFER_TIMER) this.#transfer.tick();
    else {
      this.#statusPeriods += 1;
      this.#snapshots.tick();
      this.#transfer.renew();
      this.announce();
      this.#port.setTimer(STATUS_TIMER, this.#options.parameters.statusPeriod);
    }
    this.#proceed();
  }

  restore(saved: RestoredCheckpoint): void {
    const root = rootOf(saved, this.#nodes);
    this.#root = root;
    if (root === null || (saved.seq === 0 && root.digest !== this.#options.firstState)) return;
    this.#savedSeq = saved.seq;
    // A joining machine does not serve the tree: it deletes the tree after the next transfer, and no member
    // needs it.
    if (this.#options.role === "joining") return;
    this.#snapshots.onSaved(saved.seq, new TreeSnapshot(root, this.#nodes));
  }

  recover({ message }: LogRecord): void {
    if (message instanceof Anchor) this.#newest = message;
  }

  start(): void {
    this.#port.setTimer(STATUS_TIMER, this.#options.parameters.statusPeriod);
    this.announce();
    this.#proceed();
  }

  announce(): void {
    this.#port.broadcast(new FetchAnchor({ stable: this.#newest?.seq ?? 0 }));
    if (this.#readyRequest !== null) this.#port.broadcast(new Forward(this.#readyRequest));
  }

  /** Only members get a learner's state. A guest may be a former member, whose keys are retired. */
  #onFetch(from: ReplicaId, request: FetchNodes): void {
    if (from < this.#options.faults.n) this.#snapshots.onFetch(from, request);
  }

  #onAnchor(from: ReplicaId, anchor: Anchor): void {
    if (openAnchor(anchor, this.#options.hash) === null)
      return this.#port.report(from, Misbehaviour.BadCertificate);
    if (anchor.seq > (this.#newest?.seq ?? 0)) this.#newest = anchor;
  }

  #proceed(): void {
    const { role } = this.#options;
    const newest = this.#newest?.seq ?? -1;
    this.#nodes.check();
    if (role === "leaving") {
      if (newest > 0) this.#finish({ type: "leave" });
      return;
    }
    if (this.#savedSeq >= 0 && (role === "member" || this.#isRecent(newest)))
      this.#finish({ type: "caught-up" });
    if (role === "joining" || this.#savedSeq < 0) this.#transfer.start();
  }

  /**
   * Whether the fetched state is recent enough for this machine to join. After the change, clients wait while
   * the machine fetches the writes since its checkpoint, so a long transfer is followed by another one first.
   */
  #isRecent(newest: SequenceNumber): boolean {
    if (this.#transferCount >= TRANSFERS_MAX) return true;
    return newest <= this.#savedSeq && (this.#wasQuick || this.#statusPeriods >= IDLE_PERIODS_MAX);
  }

  #finish(news: EpochNews): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#options.outbox.push({ type: "epoch", news });
  }

  #startCollecting(anchor: Anchor, before: TreeCollecting | null): TreeCollecting {
    const ids = this.#orphanIds;
    this.#orphanIds = [];
    if (before === null) this.#statusPeriods = 0;
    const left = { ids, found: indexLeft(this.#store, ids, this.#options.hash) };
    return new TreeCollecting({ anchor, before, nodes: this.#nodes, own: this.#root, left });
  }

  #install(anchor: Anchor, collected: TreeCollecting): void {
    const { role, memory, outbox } = this.#options;
    // The loss of earlier data is logged, because the replica that starts on this checkpoint could not detect
    // it.
    if (role === "member" && memory?.lost === true) this.#port.persist(0, this.#emptyMilestones(true));
    const saved = savedTransfer(anchor.part, collected, this.#root, this.#nodes);
    outbox.push({
      type: "save-checkpoint",
      checkpoint: { seq: anchor.seq, ...saved, kept: [], first: true },
    });
    // Effects after a persisted record wait for the disk, so "caught-up" is reported only when the checkpoint
    // is durable.
    this.#port.persist(0, anchor.seq > 0 ? anchor : this.#emptyMilestones(memory?.lost === true));
    this.#root = collected.root;
    this.#savedSeq = anchor.seq;
    this.#transferCount += 1;
    this.#wasQuick = this.#statusPeriods <= 1;
    this.#statusPeriods = 0;
    this.announce();
  }

  #emptyMilestones(asks: boolean): Milestones {
    return new Milestones({ asks, newest: new Array<number>(this.#options.faults.n).fill(0) });
  }
}

/**
 * An anchor by which the state at the start of an epoch is fetched. The handover has certified the state's
 * digest, so the anchor needs no certificate.
 */
function firstAnchor(state: Digest): Anchor {
  const proof = new CheckpointProof({ seq: 0, root: state, aggregate: NO_BYTES });
  return new Anchor({ proof, part: NO_BYTES, pageCount: TREE_LEAVES, path: [state] });
}

/** The root of a saved checkpoint's tree; null for a flat state, which a member that has missed its end may still have. */
function rootOf({ pages }: RestoredCheckpoint, nodes: HotNodes): Branch | null {
  const [, record] = pages;
  return record !== undefined && isTreeOnDisk(pages) ? nodes.rootAt(rootIn(record)) : null;
}
