import type { Digest, SequenceNumber } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import type { PagedState } from "../../../service/interface/service.ts";
import type { Request } from "../../../wire/clients/request.ts";
import type { Epoch } from "../../../wire/members/handover.ts";
import { readyOf } from "../../../wire/members/ready.ts";
import {
  APPROVED_RECONFIGURATION,
  type ApprovedReconfiguration,
  isApproved,
  type Reconfiguration,
  readReconfiguration,
  reconfigurationOf,
} from "../../../wire/members/reconfiguration.ts";
import { encodeRoster, GENESIS_ROSTER, readRoster } from "../../../wire/members/roster.ts";
import { DecodeError, Reader } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";
import type { ClientChange } from "./client-change.ts";

/**
 * The status of a member whose `Ready` the pending change requires. A member whose signer was readmitted can
 * no longer become ready, because the change's description names the member's former signer.
 */
export const Readiness = { Awaited: 0, Ready: 1, Readmitted: 2 } as const;
export type Readiness = (typeof Readiness)[keyof typeof Readiness];

/** An approved change of epoch that has been ordered and accepted, and waits for the members to be ready. */
export interface PendingChange extends ApprovedReconfiguration {
  /** The readiness of each member in `change.required`, in the same order. */
  readonly readiness: readonly Readiness[];
}

/** The outcome of {@link EpochStateOptions.convert}. */
export type Conversion = boolean | "preparing";

export interface EpochStateOptions {
  /** Absent in a cluster that accepts no changes. */
  readonly epoch?: Epoch | undefined;
  /** The host keys of the present members. */
  readonly hostKeys?: readonly Digest[] | undefined;
  readonly hash: Hash;
  /** The roster, which shares its page of the state with the pending change. */
  readonly members: PagedState;
  /**
   * Converts the service's data for the next epoch, when the last required member is ready. Must be
   * deterministic. If it returns false, it has left the data unchanged, and the change is cancelled. If it returns
   * "preparing", it has done a part of the work that precedes the switch, and is called again in a later round.
   */
  readonly convert?: ((change: Reconfiguration) => Conversion) | undefined;
  /** Drops the work for an earlier change. Called before the first `convert` of a change. */
  readonly abandonPreparation?: (() => void) | undefined;
  /** Returns null unless the change alters only the clients or the access rules. */
  readonly clientChangeOf?: ((change: Reconfiguration) => ClientChange | null) | undefined;
}

/**
 * The replicated state of a change of epoch (docs/design.md#epochs): the pending change, who is ready for it,
 * and the slot in which the epoch has ended. Until the first change is accepted, the page holds the roster
 * alone.
 */
export class EpochState implements PagedState {
  readonly pageCount = 1;
  /** The number of slots in all earlier epochs. */
  readonly slotsBefore: SequenceNumber;
  readonly #options: EpochStateOptions;
  #changeSerial = 0;
  #pending: PendingChange | null = null;
  #finalSlot: SequenceNumber | null = null;
  #isDirty = false;
  /** Whether the state is that of the previous epoch's end, and no slot of this epoch has been finished. */
  #isOpening = false;
  #isEnteringEpoch = false;
  #hasUncheckpointedChange = false;

  constructor(options: EpochStateOptions) {
    this.#options = options;
    this.slotsBefore = options.epoch?.slotsBefore ?? 0;
  }

  get number(): number {
    return this.#options.epoch?.number ?? 0;
  }

  /** The number of changes that this epoch has accepted, cancellations included. */
  get serial(): number {
    return this.#changeSerial;
  }

  /** The pending change, if any. The object is replaced whenever a member's readiness changes. */
  get pending(): PendingChange | null {
    return this.#pending;
  }

  /** The slot in which the epoch has ended, counted from the genesis; null before the end. */
  get finalSlot(): SequenceNumber | null {
    return this.#finalSlot;
  }

  /** Whether the epoch has ended. Requests that are ordered after the end do not execute. */
  get hasEnded(): boolean {
    return this.#finalSlot !== null;
  }

  /** What the pending change does to the clients; null if there is none. */
  get clientChange(): ClientChange | null {
    return (this.#pending && this.#options.clientChangeOf?.(this.#pending.change)) ?? null;
  }

  get isOpening(): boolean {
    return this.#isOpening;
  }

  /**
   * Whether a checkpoint is due after the slot that is executing: after a change is accepted, at the end, and
   * after an epoch's first slot.
   */
  get isCheckpointDue(): boolean {
    return this.#hasUncheckpointedChange || this.#isOpening;
  }

  onCheckpoint(): void {
    this.#hasUncheckpointedChange = false;
    this.#isOpening = false;
  }

  /**
   * Whether the request proposes a change that would be accepted now. Any other proposal executes as a
   * malformed operation.
   */
  accepts(request: Request): boolean {
    const { epoch, hash } = this.#options;
    const approved = reconfigurationOf(request);
    if (approved === null || epoch === undefined) return false;
    invariant(
      approved.approvals.every(({ valid }) => valid !== null),
      "the edge has looked at every approval before a value is decided here",
    );
    const { change } = approved;
    if (change.epoch !== epoch.number + 1 || change.serial !== this.#changeSerial + 1) return false;
    const isCancellation = change.description.length === 0;
    if (isCancellation !== (change.required.length === 0)) return false;
    return (
      new Set(change.required).size === change.required.length &&
      isApproved(approved, epoch.administrators, hash)
    );
  }

  /** Executes a request that {@link accepts}. The change replaces the pending one. */
  propose(request: Request): void {
    const approved = reconfigurationOf(request) as ApprovedReconfiguration;
    const { serial, required } = approved.change;
    this.#changeSerial = serial;
    this.#hasUncheckpointedChange = true;
    this.#setPending(
      required.length === 0 ? null : { ...approved, readiness: required.map(() => Readiness.Awaited) },
    );
  }

  /**
   * Whether the request is a `Ready`, to which client limits and coordinators do not apply. Before a
   * cluster's first change it is an ordinary request.
   */
  isReady(request: Request): boolean {
    return (this.#changeSerial > 0 || this.slotsBefore > 0) && readyOf(request) !== null;
  }

  /**
   * Whether a `Ready` should be ordered: the pending change waits for it, or (with serial 0) it fills the
   * first slot of a new epoch.
   */
  awaits(request: Request): boolean {
    const ready = readyOf(request);
    if (ready?.serial !== 0) return this.#awaitedIndexOf(request) >= 0;
    const { hostKeys = [] } = this.#options;
    return this.#isOpening && ready.epoch === this.number && hostKeys.includes(request.client);
  }

  /** Executes an authentic `Ready`. The last one that is needed ends the epoch, or begins the preparation. */
  executeReady(request: Request, slot: SequenceNumber): void {
    const pending = this.#setReadiness(this.#awaitedIndexOf(request), Readiness.Ready);
    if (pending === null || !areEnoughReady(pending, this.clientChange)) return;

    this.#options.abandonPreparation?.();
    this.trySwitch(slot);
  }

  /** Whether all required members are ready, and the change waits only for the service's data. */
  get isPreparing(): boolean {
    return !this.hasEnded && this.#pending?.readiness.every((each) => each === Readiness.Ready) === true;
  }

  /** Ends the epoch or cancels the pending change, unless the service's data needs further steps. */
  trySwitch(slot: SequenceNumber): void {
    invariant(this.#pending !== null, "a pending change for which the members are ready");
    const outcome = this.#options.convert?.(this.#pending.change);
    if (outcome === "preparing") return;

    this.#hasUncheckpointedChange = true;
    this.#isDirty = true;
    if (outcome === false) this.#setPending(null);
    else this.#finalSlot = slot;
  }

  /**
   * Called when the replica with this host key has a new signer. The replica can then not be ready for the
   * pending change.
   */
  onReadmitted(hostKey: Digest): void {
    this.#setReadiness(this.#pending?.change.required.indexOf(hostKey) ?? -1, Readiness.Readmitted);
  }

  /**
   * Runs `restore`, which loads the final state of the previous epoch. That epoch's roster and change are
   * left out.
   */
  enter(restore: () => void): void {
    this.#isEnteringEpoch = true;
    restore();
    this.#isEnteringEpoch = false;
    this.#isOpening = true;
  }

  takeDirty(): readonly number[] {
    const isDirty = this.#options.members.takeDirty().length > 0 || this.#isDirty;
    this.#isDirty = false;
    return isDirty ? [0] : [];
  }

  page(index: number): Uint8Array {
    const roster = this.#options.members.page(index);
    if (this.#changeSerial === 0) return roster;
    const out = new Writer(roster.length + 16)
      .raw(roster)
      .u32(this.#changeSerial)
      .u48(this.#finalSlot ?? 0);
    if (this.#pending === null) return out.finish();
    APPROVED_RECONFIGURATION.write(this.#pending, out);
    return out.raw(Uint8Array.from(this.#pending.readiness)).finish();
  }

  load(pages: readonly Uint8Array[]): void {
    const [page] = this.#isEnteringEpoch ? [encodeRoster(GENESIS_ROSTER)] : pages;
    if (page === undefined || pages.length !== 1) throw new DecodeError("a roster of another shape");
    const input = new Reader(page);
    this.#options.members.load([encodeRoster(readRoster(input))]);
    const [serial, finalSlot] = input.remaining === 0 ? [0, 0] : [input.u32(), input.u48()];
    this.#changeSerial = serial;
    this.#finalSlot = finalSlot === 0 ? null : finalSlot;
    this.#pending = input.remaining === 0 ? null : readPending(input);
    input.end();
    this.onCheckpoint();
  }

  /**
   * The index in `change.required` of the member that sent this `Ready`; -1 if the `Ready` is not awaited.
   */
  #awaitedIndexOf(request: Request): number {
    const pending = this.#pending;
    if (pending === null || readyOf(request)?.change !== pending.digest) return -1;
    const index = pending.change.required.indexOf(request.client);
    return pending.readiness[index] === Readiness.Awaited ? index : -1;
  }

  /**
   * Sets the readiness of the required member at `index`. Returns the new pending change; null if
   * `index` is -1.
   */
  #setReadiness(index: number, readiness: Readiness): PendingChange | null {
    if (this.#pending === null || index < 0) return null;
    this.#setPending({ ...this.#pending, readiness: this.#pending.readiness.with(index, readiness) });
    return this.#pending;
  }

  #setPending(pending: PendingChange | null): void {
    this.#pending = pending;
    this.#isDirty = true;
  }
}

/**
 * A change of clients does not wait for particular members, so that no faulty member can keep a leaked key in
 * force.
 */
function areEnoughReady({ change, readiness }: PendingChange, clients: ClientChange | null): boolean {
  const ready = readiness.filter((each) => each === Readiness.Ready).length;
  if (clients === null || ready === readiness.length) return ready === readiness.length;
  const hasNewSigner = (key: Digest): boolean =>
    readiness[change.required.indexOf(key)] === Readiness.Readmitted;
  return ready >= clients.readyNeeded && !clients.externalSigners.some(hasNewSigner);
}

function readPending(input: Reader): PendingChange {
  const approved = readReconfiguration(input);
  return { ...approved, readiness: [...input.raw(approved.change.required.length)] as Readiness[] };
}
