import type { Digest, SequenceNumber } from "@destiny/core/kernel/ids";
import type { Request } from "@destiny/core/wire/clients/request";
import type { Approval } from "@destiny/core/wire/members/approval";
import type { Epoch } from "@destiny/core/wire/members/handover";
import { readyOf } from "@destiny/core/wire/members/ready";
import {
  type ApprovedReconfiguration,
  digestOfReconfiguration,
  type Reconfiguration,
  reconfigurationOf,
} from "@destiny/core/wire/members/reconfiguration";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Tally } from "../../run/tally.ts";

export interface ModelEpochOptions {
  readonly epoch: Epoch;
  readonly removed?: readonly Digest[] | undefined;
  /** Whether the approval's key has really signed this digest. */
  readonly isSigned: (approval: Approval, change: Digest) => boolean;
  /** Converts the model's data. Returns false if the conversion fails. */
  readonly convert: (change: Reconfiguration) => boolean;
  readonly tally: Tally;
}

/** Which changes one epoch accepts, and where the epoch ends, restated from docs/design.md#epochs. */
export class ModelEpoch {
  readonly slotsBefore: SequenceNumber;
  /** The keys whose requests and assignments do not execute. */
  readonly removed: ReadonlySet<Digest>;
  /** The digests of the accepted changes, cancellations included. */
  readonly accepted: Digest[] = [];
  pending: ApprovedReconfiguration | null = null;
  /** Whether a required member was readmitted, so that the pending change never takes effect. */
  isBlocked = false;
  /** Counted from the genesis; null before the end. */
  finalSlot: SequenceNumber | null = null;
  readonly #options: ModelEpochOptions;
  #awaited = new Set<Digest>();

  constructor(options: ModelEpochOptions) {
    this.#options = options;
    this.removed = new Set(options.removed);
    this.slotsBefore = options.epoch.slotsBefore;
  }

  get hasEnded(): boolean {
    return this.finalSlot !== null;
  }

  /** Executes the request if it is a change that the epoch accepts now. Returns whether it is one. */
  takeChange(request: Request): boolean {
    const approved = reconfigurationOf(request);
    if (approved === null) return false;
    const isAccepted = this.#accepts(approved);
    this.#options.tally.add(isAccepted ? "accepted proposals" : "refused proposals");
    if (!isAccepted) return false;
    this.accepted.push(approved.digest);
    this.pending = approved.change.required.length === 0 ? null : approved;
    this.#awaited = new Set(approved.change.required);
    this.isBlocked = false;
    return true;
  }

  /** Executes the request if it is a `Ready`. Returns whether it is one. */
  takeReady(request: Request, slot: SequenceNumber): boolean {
    const ready = readyOf(request);
    if (ready === null || this.accepted.length + this.slotsBefore === 0) return false;
    const { pending } = this;
    if (pending?.digest !== ready.change || !this.#awaited.delete(request.client)) return true;
    if (this.#awaited.size > 0 || this.isBlocked) return true;
    if (this.#options.convert(pending.change)) this.finalSlot = slot;
    else this.pending = null;
    return true;
  }

  onReadmitted(hostKey: Digest): void {
    if (this.pending?.change.required.includes(hostKey) !== true) return;
    this.isBlocked = true;
    this.#options.tally.add("readmissions during a change");
  }

  /** Counts the requests that follow the last `Ready` in its batch. */
  cut(rest: readonly Request[]): void {
    if (this.skip(rest) > 0) this.#options.tally.add("ends within a batch");
  }

  get number(): number {
    return this.#options.epoch.number;
  }

  /** Counts the clients' requests that are ordered after the end, and returns their number. */
  skip(requests: readonly Request[]): number {
    const { length } = requests.filter((request) => readyOf(request) === null);
    this.#options.tally.add("skipped requests", length);
    return length;
  }

  #accepts({ change, digest, approvals }: ApprovedReconfiguration): boolean {
    const { epoch, isSigned } = this.#options;
    const { keys, threshold } = epoch.administrators;
    const approvers = keys.filter((key) =>
      approvals.some((each) => each.key === key && isSigned(each, digest)),
    );
    const isNext = change.epoch === epoch.number + 1 && change.serial === this.accepted.length + 1;
    return isNext && approvers.length >= threshold && digest === digestOfReconfiguration(change, digestOf);
  }
}
