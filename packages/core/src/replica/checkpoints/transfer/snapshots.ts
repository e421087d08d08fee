import type { Port } from "../../../effects/port.ts";
import type { ReplicaId, SequenceNumber } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { PeerLinks } from "../../../kernel/peer-links.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import { type FetchNodes, StateDeclined } from "../../../wire/peers/state-transfer.ts";
import { type Answering, PendingAnswers } from "./pending-answers.ts";
import type { TreeSnapshot } from "./tree-snapshot.ts";

/**
 * The maximum number of one peer's requests that are answered in one status period. That is at most 64 MiB of
 * pages.
 */
export const REQUESTS_MAX = 128;
/** A pin ends after this many status periods without a request for the pinned checkpoint. */
const IDLE_PERIODS_MAX = 5;
/** A period does not count as idle while bytes for a fetching peer have waited this long. */
const ANSWERING_MICROS = 1_000_000;
/**
 * The number of status periods for which a pin lasts while peers keep fetching, before the allowance for
 * size.
 */
const PINNED_PERIODS = 60;
/**
 * A pin lasts one more status period for each MiB of state. A peer that fetches more slowly must start over.
 */
const BYTES_PER_PERIOD = 1_048_576;

/** A replica executes nothing while this many of its checkpoints are not stable. */
export const UNSTABLE_MAX = 5;

interface SavedSnapshot {
  readonly seq: SequenceNumber;
  readonly snapshot: TreeSnapshot;
}

/** A checkpoint that stays on the disk because peers are fetching it. */
interface Pin {
  readonly seq: SequenceNumber;
  /** The peers that are fetching the checkpoint. */
  readonly users: Set<ReplicaId>;
  idlePeriods: number;
  periodsLeft: number;
}

export interface SnapshotsOptions {
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** The newest stable checkpoint known. */
  readonly newest: () => Anchor | null;
  /** Arranges a call of `proceed` in a later event. If absent, each request is answered at once. */
  readonly later?: () => void;
  readonly links?: PeerLinks | undefined;
}

/**
 * Serves checkpoints to peers and decides which stay on the disk: the newest stable one, later ones that may
 * become stable, and one that is pinned while peers fetch it. There is a single pin for all peers. Peers that
 * found another checkpoint pinned get the pin next, so that no peer can starve the others.
 */
export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #saved = new Map<SequenceNumber, SavedSnapshot>();
  readonly #requests = new Map<ReplicaId, number>();
  #pin: Pin | null = null;
  /** Peers that wait for the pin, each with the checkpoint that it requested. */
  readonly #waiting = new Map<ReplicaId, SequenceNumber>();
  #unpinnedPeriods = 0;
  readonly #pendingAnswers: PendingAnswers | null;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
    this.#pendingAnswers = options.later === undefined ? null : new PendingAnswers(options.later);
  }

  /**
   * Registers a saved checkpoint. Returns the slots of the earlier checkpoints that must stay on the disk.
   * `base` is the checkpoint whose nodes a running transfer reuses, which is always kept.
   */
  onSaved(
    seq: SequenceNumber,
    snapshot: TreeSnapshot,
    base: SequenceNumber | null = null,
  ): readonly SequenceNumber[] {
    const kept = this.#worthKeeping();
    if (base !== null && this.#saved.has(base)) kept.add(base);
    for (const held of this.#saved.keys()) if (!kept.has(held)) this.#saved.delete(held);
    this.#saved.set(seq, { seq, snapshot });
    return [...kept].sort((a, b) => a - b);
  }

  /** The number of saved checkpoints above this slot. */
  countAbove(stable: SequenceNumber): number {
    let count = 0;
    for (const seq of this.#saved.keys()) if (seq > stable) count += 1;
    return count;
  }

  /** The snapshot of the checkpoint after slot `seq`; null if this replica does not hold that checkpoint. */
  at(seq: SequenceNumber): TreeSnapshot | null {
    return this.#saved.get(seq)?.snapshot ?? null;
  }

  onFetch(from: ReplicaId, request: FetchNodes): void {
    const requests = (this.#requests.get(from) ?? 0) + 1;
    this.#requests.set(from, requests);
    if (requests > REQUESTS_MAX) return this.#options.port.report(from, Misbehaviour.TooManyPulls);
    const held = this.#saved.get(request.seq);
    if (held === undefined) return this.#decline(from, request);
    this.#pinFor(from, held);
    const { port } = this.#options;
    const slices = this.#pendingAnswers && held.snapshot.answerInSlices(from, request, port);
    if (slices) this.#pendingAnswers?.start(from, this.#whileSaved(from, request, slices));
    else if (!held.snapshot.answer(from, request, port)) port.report(from, Misbehaviour.NotForUs);
  }

  /** Continues the unfinished answers. */
  proceed(): void {
    this.#pendingAnswers?.proceed();
  }

  /**
   * Runs the slices of an answer. Declines the request if its checkpoint is dropped meanwhile, as the disk
   * then deletes the nodes.
   */
  *#whileSaved(from: ReplicaId, request: FetchNodes, slices: Iterator<void, boolean>): Answering {
    const held = this.#saved.get(request.seq);
    let slice = slices.next();
    for (; slice.done !== true; slice = slices.next()) {
      yield;
      if (this.#saved.get(request.seq) !== held) return this.#decline(from, request);
    }
    if (!slice.value) this.#options.port.report(from, Misbehaviour.NotForUs);
  }

  /**
   * Called once per status period. Resets the peers' quotas of requests, and ends the pin if it is idle or
   * too old.
   */
  tick(): void {
    this.#requests.clear();
    if (this.#pin === null) {
      this.#unpinnedPeriods += 1;
      if (this.#unpinnedPeriods > IDLE_PERIODS_MAX) this.#waiting.clear();
      return;
    }
    // A peer asks for more only when the last answers have reached it.
    const isAnswering = [...this.#pin.users].some(
      (user) => (this.#options.links?.of(user).queueDelay ?? 0) > ANSWERING_MICROS,
    );
    if (!isAnswering) this.#pin.idlePeriods += 1;
    this.#pin.periodsLeft -= 1;
    if (this.#pin.idlePeriods > IDLE_PERIODS_MAX || this.#pin.periodsLeft <= 0) this.#pin = null;
    this.#unpinnedPeriods = 0;
  }

  /**
   * The checkpoints to keep: the pinned one, the newest stable one, and all later ones. Any of the later
   * ones may become stable through a late proof (dqbft.md 5).
   */
  #worthKeeping(): Set<SequenceNumber> {
    const stable = this.#options.newest()?.seq ?? 0;
    const seqs = [...this.#saved.keys()].sort((a, b) => a - b);
    const covered = seqs.filter((seq) => seq <= stable).slice(-1);
    const kept = new Set([...covered, ...seqs.filter((seq) => seq > stable)]);
    if (this.#pin !== null && this.#saved.has(this.#pin.seq)) kept.add(this.#pin.seq);
    return kept;
  }

  /**
   * Declines a request for a checkpoint that is not held. A newer stable checkpoint is offered instead, and
   * pinned if possible.
   */
  #decline(from: ReplicaId, { seq, ticket }: FetchNodes): void {
    const { port, newest } = this.#options;
    const anchor = newest();
    if (anchor !== null && anchor.seq > seq) {
      const held = this.#saved.get(anchor.seq);
      if (held !== undefined) this.#pinFor(from, held);
      port.send(from, anchor);
    }
    port.send(from, new StateDeclined({ seq, ticket }));
  }

  #pinFor(from: ReplicaId, held: SavedSnapshot): void {
    const pin = this.#pin;
    if (pin?.seq === held.seq) {
      pin.users.add(from);
      pin.idlePeriods = 0;
      return;
    }
    pin?.users.delete(from); // The peer has moved on to another checkpoint.
    if (pin !== null && pin.users.size > 0) return void this.#waiting.set(from, held.seq);
    const waitedFor = new Set(this.#waiting.values());
    const next = waitedFor.size === 0 || this.#waiting.has(from) || waitedFor.has(held.seq);
    this.#pin = next ? pinOf(held, from) : null;
    if (next) this.#waiting.clear();
  }
}

function pinOf({ seq, snapshot }: SavedSnapshot, user: ReplicaId): Pin {
  const periodsLeft = PINNED_PERIODS + Math.ceil(snapshot.bytes / BYTES_PER_PERIOD);
  return { seq, users: new Set([user]), idlePeriods: 0, periodsLeft };
}
