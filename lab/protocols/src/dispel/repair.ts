import type { Port } from "@destiny/core/effects/port";
import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { Epoch } from "./epoch.ts";
import type { Epochs } from "./epochs.ts";
import { type DispelDecided, DispelPull, DispelVotes } from "./messages.ts";

/** Maximum number of epochs whose votes are retransmitted in one tick. */
const REPEATED_MAX = 4;
/** Ticks in which a peer that asks about a decided epoch may be merely slow, and answers are all it gets. */
const QUIET_TICKS = 4;
/** Maximum number of epoch outcomes sent to a lagging replica at once. */
const SHOWN_MAX = 32;
/** Byte budget for the batches that answer one pull request. The last batch may exceed it. */
const ANSWER_BYTES_MAX = 1_048_576;

export interface RepairOptions {
  readonly peers: readonly ReplicaId[];
  readonly port: Port;
  readonly epochs: Epochs;
}

/** Recovers from lost messages and restarts: retransmits votes, and pulls missing batches (dispel.md 6). */
export class Repair {
  readonly #options: RepairOptions;
  /** The decided epochs in which a peer has repeated its votes since the last tick. */
  readonly #questioned = new Set<Epoch>();
  #turn = 0;

  constructor(options: RepairOptions) {
    this.#options = options;
  }

  /** Whether a tick is needed even if every epoch has executed. */
  get isAssisting(): boolean {
    return this.#questioned.size > 0;
  }

  tick(): void {
    const { peers, epochs } = this.#options;
    for (const epoch of this.#oldest()) if (epoch.ticks > 1) this.#repeat(epoch);
    this.#turn += 1;
    const peer = peers[this.#turn % peers.length] as ReplicaId;
    for (const epoch of epochs) if (epoch.seq > epochs.executed) this.#ask(peer, epoch);
    for (const epoch of epochs) if (this.#questioned.has(epoch)) this.#assist(epoch);
    this.#questioned.clear();
  }

  /** Retransmits votes and batches after a restart, since the last ones sent may have been lost. */
  resume(): void {
    for (const epoch of this.#oldest()) this.#repeat(epoch);
  }

  /**
   * Sends this replica's votes and the epoch's outcome to a peer that is still voting in the epoch. Does
   * nothing if the outcome is not known here.
   */
  answer(to: ReplicaId, epoch: Epoch): void {
    if (epoch.outcome === null) return;
    const { port } = this.#options;
    port.send(to, this.#votesIn(epoch));
    // The outcome may depend on one of this replica's votes that is not logged yet. The peer will ask again.
    if (!epoch.hasUnsentVotes) port.send(to, epoch.outcome);
    if (!epoch.isSettled) this.#questioned.add(epoch);
  }

  /** Sends a lagging peer the outcomes of the epochs after `executed`, its last executed epoch. */
  show(to: ReplicaId, executed: SequenceNumber): void {
    const { port, epochs } = this.#options;
    const last = Math.min(epochs.decided, executed + SHOWN_MAX);
    for (let seq = executed + 1; seq <= last; seq += 1) {
      const outcome = epochs.find(seq)?.outcome ?? null;
      if (outcome !== null) port.send(to, outcome);
    }
  }

  onDecided(from: ReplicaId, decided: DispelDecided): void {
    const epoch = this.#options.epochs.at(decided.epoch);
    if (epoch === undefined || epoch.outcome !== null) return;
    epoch.onDecided(from, decided);
    if (epoch.outcome !== null) this.#ask(from, epoch);
  }

  onPull(from: ReplicaId, { epoch, digests }: DispelPull): void {
    const { epochs } = this.#options;
    let room = ANSWER_BYTES_MAX;
    for (const digest of digests) {
      const batch = epochs.find(epoch)?.find(digest);
      if (batch === undefined) continue;
      epochs.batchPorts[batch.proposer]?.send(from, batch);
      room -= batch.value.bytes.length;
      if (room < 0) return;
    }
  }

  /** The oldest undecided epochs in which this replica has proposed. */
  #oldest(): readonly Epoch[] {
    const open: Epoch[] = [];
    for (const epoch of this.#options.epochs) {
      if (epoch.outcome === null && epoch.own !== null) open.push(epoch);
    }
    return open.sort((a, b) => a.seq - b.seq).slice(0, REPEATED_MAX);
  }

  #repeat(epoch: Epoch): void {
    const { port, epochs } = this.#options;
    const { own } = epoch;
    port.broadcast(this.#votesIn(epoch));
    if (own === null) return;
    for (const replica of epoch.lacking()) epochs.batchPorts[own.proposer]?.send(replica, own);
  }

  /**
   * Keeps voting in a decided epoch for a peer that cannot end it (dispel.md 6.1). Other replicas that know
   * the outcome may lack this one's votes and never ask for them, so each peer gets them in turn.
   */
  #assist(epoch: Epoch): void {
    const { peers, port, epochs } = this.#options;
    const turn = epoch.assist();
    if (turn <= QUIET_TICKS) return;
    const peer = peers[turn % peers.length] as ReplicaId;
    port.send(peer, this.#votesIn(epoch));
    // Supports for an excluded batch count only where that batch is delivered.
    if (epoch.seq <= epochs.executed) this.#ask(peer, epoch);
  }

  /** This replica's votes. They ask for an answer only while it lacks the outcome, so answers cause none. */
  #votesIn({ seq, loggedVotes, outcome }: Epoch): DispelVotes {
    const decided = this.#options.epochs.durable;
    return new DispelVotes({ epoch: seq, decided, again: outcome === null, votes: loggedVotes });
  }

  /** Asks a peer for the epoch's certified batches that this replica lacks. */
  #ask(peer: ReplicaId, epoch: Epoch): void {
    const missing = epoch.missing();
    if (missing.length > 0)
      this.#options.port.send(peer, new DispelPull({ epoch: epoch.seq, digests: missing }));
  }
}
