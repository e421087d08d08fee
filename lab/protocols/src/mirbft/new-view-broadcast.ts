import type { Port } from "@destiny/core/effects/port";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, Micros, ReplicaId, TimerId, View } from "@destiny/core/kernel/ids";
import { NOTHING, Vote } from "@destiny/core/wire/peers/messages";
import { type Broadcastable, ReliableBroadcasts } from "../shared/reliable-broadcast.ts";
import { MirKind } from "./messages.ts";

/** Votes are kept for at most this many epochs beyond the current epoch. */
const AHEAD_MAX = 16;
/** The index of an epoch's only broadcast. */
const NEW_VIEW = 0;

export interface NewViewBroadcastOptions {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly port: Port;
  readonly timer: TimerId;
  readonly delay: Micros;
  /** The epoch that this replica is in or is changing to, and whether it has entered that epoch. */
  readonly position: () => { readonly view: View; readonly active: boolean };
}

/**
 * Reliably broadcasts each epoch's NewView, so that all correct replicas in an epoch have the same leaders
 * (mirbft.md 5).
 */
export class NewViewBroadcast {
  readonly #options: NewViewBroadcastOptions;
  readonly #broadcasts = new Map<View, ReliableBroadcasts<Broadcastable>>();
  /** This replica's newest vote of each kind, kept for retransmission. */
  readonly #own = new Map<number, Vote>();
  #isTiming = false;

  constructor(options: NewViewBroadcastOptions) {
    this.#options = options;
  }

  /**
   * Echoes the digest of a valid NewView. Returns whether a quorum has sent ready votes for that digest, in
   * which case this replica may enter the epoch.
   */
  isAgreed(view: View, digest: Digest): boolean {
    const broadcast = this.#at(view);
    if (broadcast === null) return false;
    broadcast.echo(NEW_VIEW, { digest, proposer: view % this.#options.faults.n });
    return broadcast.certified(NEW_VIEW) === digest;
  }

  /** Counts a vote. Returns true only if this vote completes the agreement on a NewView. */
  receive(from: ReplicaId, { kind, view, digest }: Vote): boolean {
    if (kind === MirKind.Echo) this.#answerEcho(from, view);
    const broadcast = this.#at(view);
    if (broadcast === null || broadcast.certified(NEW_VIEW) !== null) return false;
    if (kind === MirKind.Echo) broadcast.onEcho(NEW_VIEW, from, digest);
    else broadcast.onReady(NEW_VIEW, from, digest);
    return broadcast.certified(NEW_VIEW) !== null;
  }

  /**
   * Restores one of this replica's votes from the log, so that it casts no conflicting vote after a restart.
   */
  recover(vote: Vote): void {
    const { kind, view, digest } = vote;
    this.#own.set(kind, vote);
    const broadcast = this.#broadcasts.get(view) ?? this.#begin(view);
    if (kind === MirKind.Echo) broadcast.onEcho(NEW_VIEW, this.#options.self, digest);
    else broadcast.onReady(NEW_VIEW, this.#options.self, digest);
  }

  /**
   * Retransmits this replica's votes for an epoch that it has not entered yet, since they may have been lost.
   */
  tick(): void {
    this.#isTiming = false;
    const { port, position } = this.#options;
    const { view, active } = position();
    for (const vote of this.#own.values()) {
      if (vote.view < view || (vote.view === view && active)) continue;
      port.broadcast(vote);
      this.#arm();
    }
  }

  /**
   * A peer repeats its echo until it enters the epoch, and may lack the ready vote of a replica that has
   * entered. Ready votes get no answer, or two such replicas would answer each other without end.
   */
  #answerEcho(from: ReplicaId, view: View): void {
    const { port, position } = this.#options;
    const ready = this.#own.get(MirKind.Ready);
    if (ready?.view === view && position().active) port.send(from, ready);
  }

  #vote(kind: number, view: View, digest: Digest): void {
    const vote = new Vote({ kind, view, seq: 0, digest, share: NOTHING });
    const { port } = this.#options;
    port.persist(0, vote);
    port.broadcast(vote);
    this.#own.set(kind, vote);
    this.#arm();
  }

  #arm(): void {
    if (this.#isTiming) return;
    this.#isTiming = true;
    this.#options.port.setTimer(this.#options.timer, this.#options.delay);
  }

  /** The broadcast of an epoch, created if needed; null if the epoch is past or too far ahead. */
  #at(view: View): ReliableBroadcasts<Broadcastable> | null {
    const { view: present } = this.#options.position();
    for (const old of this.#broadcasts.keys()) if (old < present) this.#broadcasts.delete(old);
    if (view < present || view > present + AHEAD_MAX) return null;
    return this.#broadcasts.get(view) ?? this.#begin(view);
  }

  #begin(view: View): ReliableBroadcasts<Broadcastable> {
    const { self, faults } = this.#options;
    const vote = (_index: number, type: "echo" | "ready", digest: Digest): void =>
      this.#vote(type === "echo" ? MirKind.Echo : MirKind.Ready, view, digest);
    const broadcast = new ReliableBroadcasts<Broadcastable>({ self, faults, count: 1, vote });
    this.#broadcasts.set(view, broadcast);
    return broadcast;
  }
}
