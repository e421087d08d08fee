import type { Port } from "../../effects/port.ts";
import type { FaultModel } from "../../kernel/fault-model.ts";
import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import type { Orderer } from "../../ordering/orderer.ts";
import { COMMON_MESSAGES } from "../../wire/peers/common-messages.ts";
import type { MessageTable } from "../../wire/peers/message-table.ts";
import type { Message } from "../../wire/peers/messages.ts";
import { Status } from "../../wire/peers/progress.ts";
import type { PartContext } from "../base/part-context.ts";
import type { Anchors } from "../checkpoints/anchors.ts";
import { Confirmations } from "./confirmations.ts";
import type { Silence } from "./silence.ts";

/**
 * The lowest limit on the pulls (requests for missed data) of one peer in one status period. The answer to a
 * pull has at most about 1 MiB.
 */
const PULLS_MIN = 256;
/**
 * The limit on pulls is this number times the number of instances, if that exceeds `PULLS_MIN`: a returning
 * peer is behind in all instances at once.
 */
const PULLS_PER_INSTANCE = 32;

/** The last executed slot and the last stable checkpoint that a peer has reported. */
export interface PeerProgress {
  readonly peer: ReplicaId;
  readonly executed: SequenceNumber;
  readonly stable: SequenceNumber;
}

interface StatusExchangeParts {
  readonly orderer: Orderer;
  readonly checkpointer: { readonly anchors: Anchors };
  readonly silence: Silence;
}

/**
 * Reports this replica's progress to its peers periodically, and uses their reports to catch up (dqbft.md 8,
 * Status).
 */
export class StatusExchange {
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  readonly #orderer: Orderer;
  readonly #anchors: Anchors;
  readonly #silence: Silence;
  readonly #confirmations: Confirmations;
  readonly #messages: MessageTable;
  readonly #pulls = new Map<ReplicaId, number>();
  readonly #progress = new Map<ReplicaId, PeerProgress>();
  readonly #faults: FaultModel;
  /** The last executed slot that each peer has reported, in this status period and in the previous one. */
  #executedByPeer = new Map<ReplicaId, SequenceNumber>();
  #earlierExecutedByPeer: ReadonlyMap<ReplicaId, SequenceNumber> = new Map();
  /**
   * The limit on pulls per peer and period. Computed on first use, as the orderer is not ready during
   * construction.
   */
  #pullsMax: number | null = null;

  constructor(
    { faults, port, ordering }: PartContext,
    { orderer, checkpointer, silence }: StatusExchangeParts,
  ) {
    this.#faults = faults;
    this.#port = port;
    this.#orderer = orderer;
    this.#anchors = checkpointer.anchors;
    this.#silence = silence;
    this.#confirmations = new Confirmations(faults);
    this.#messages = ordering.messages;
  }

  /** Whether a quorum has lately reported no slot that this replica has not executed. */
  get isConfirmed(): boolean {
    return this.#confirmations.confirms(this.#orderer.executed);
  }

  /**
   * Slots by which the most advanced peer claims to be ahead. Null if no peer is ahead but so few have
   * reported lately that the other replicas could form a quorum.
   */
  get lag(): number | null {
    const reported = new Map([...this.#earlierExecutedByPeer, ...this.#executedByPeer]);
    const ahead = Math.max(0, ...reported.values()) - this.#orderer.executed;
    if (ahead > 0) return ahead;
    return reported.size + 1 >= this.#faults.inEveryQuorum ? 0 : null;
  }

  /** The progress that each peer last reported. */
  get peers(): readonly PeerProgress[] {
    return [...this.#progress.values()];
  }

  /** Starts a new status period: resets the pull quotas and ages the peers' reports. */
  renew(): void {
    this.#silence.renew();
    this.#confirmations.renew();
    this.#pulls.clear();
    this.#earlierExecutedByPeer = this.#executedByPeer;
    this.#executedByPeer = new Map();
  }

  announce(): void {
    const { executed } = this.#orderer;
    const { stable } = this.#anchors;
    const instances = this.#orderer.status();
    const decided = instances.map((each) => each.decided);
    const views = instances.map((each) => each.entered);
    this.#port.broadcast(new Status({ executed, stable, decided, views }));
  }

  onStatus(from: ReplicaId, status: Status): void {
    this.#silence.onStatus(from);
    this.#confirmations.onStatus(from, status.executed);
    this.#progress.set(from, { peer: from, executed: status.executed, stable: status.stable });
    this.#executedByPeer.set(from, status.executed);
    const { newest } = this.#anchors;
    if (newest !== null && status.stable < newest.seq) this.#port.send(from, newest);
    this.#orderer.pursue(from, status);
  }

  /**
   * Presumes a peer down whose connection has closed. A peer that has not reported in this epoch may still be
   * starting.
   */
  onLinkDown(peer: ReplicaId): void {
    if (!this.#progress.has(peer)) return;
    this.#silence.presumeDown(peer);
    this.#orderer.onLinkDown?.(peer);
  }

  /** Counts a rate-limited message against the peer's quota. Returns false if the quota is exceeded. */
  allows(from: ReplicaId, message: Message): boolean {
    const entry = this.#messages[message.kind] ?? COMMON_MESSAGES[message.kind];
    if (entry?.limited !== true) return true;
    const pulls = (this.#pulls.get(from) ?? 0) + 1;
    this.#pulls.set(from, pulls);
    this.#pullsMax ??= Math.max(PULLS_MIN, PULLS_PER_INSTANCE * this.#orderer.status().length);
    return pulls <= this.#pullsMax;
  }
}
