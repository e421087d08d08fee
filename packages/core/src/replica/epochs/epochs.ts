import { DIGEST_BYTES, type Digest, type ReplicaId } from "../../kernel/ids.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import type { Request } from "../../wire/clients/request.ts";
import { FetchAnchor, HandoverShare } from "../../wire/members/handover.ts";
import { readyFields } from "../../wire/members/ready.ts";
import type { Anchor } from "../../wire/peers/anchor.ts";
import { Forward } from "../../wire/peers/forward.ts";
import type { Message } from "../../wire/peers/messages.ts";
import { FetchNodes } from "../../wire/peers/state-transfer.ts";
import type { PartContext } from "../base/part-context.ts";
import { signHostRequest } from "../base/sign-host-request.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { RequestHandler } from "../intake/request-handler.ts";
import type { EpochState, PendingChange } from "../state/members/epoch-state.ts";
import { EpochEnd, type EpochEndParts } from "./epoch-end.ts";

const NO_CHANGE: Digest = "\0".repeat(DIGEST_BYTES);

interface EpochsContext extends PartContext {
  /** The number of members that have left with the previous epoch. Their ids follow those of the members. */
  readonly leavers?: number | undefined;
}

interface EpochsParts extends EpochEndParts {
  readonly checkpointer: Checkpointer;
  readonly handler: Pick<RequestHandler, "hosts">;
}

/** The epoch of a replica, as far as the replica has executed. */
export interface EpochStatus {
  readonly number: number;
  /**
   * The number of slots in all earlier epochs. The other slots in a replica's status count from this epoch's
   * start.
   */
  readonly slotsBefore: number;
  /** The number of changes that this epoch has accepted. */
  readonly serial: number;
  readonly pending: PendingChange | null;
  /** The slot in which the epoch has ended, counted from the genesis; null before the end. */
  readonly finalSlot: number | null;
}

/**
 * A member's part in a change of epoch (docs/design.md#epochs). The driver is told of a pending change, checks
 * the description, and passes a signed `Ready` to {@link sayReady}. The last `Ready` in the order ends the
 * epoch, and `EpochEnd` certifies the handover. Guests are peers with ids from n on. A guest that the pending
 * change adds may fetch the state. A former member gets no state.
 */
export class Epochs {
  readonly #context: EpochsContext;
  readonly #state: { readonly epoch: EpochState };
  readonly #parts: EpochsParts;
  readonly #end: EpochEnd;
  /** The digest of the pending change that was last reported to the driver. */
  #reportedChange: Digest | null = null;
  #readyRequest: Request | null = null;
  /**
   * The one stable checkpoint that former members are told of, so that retired keys cannot watch the
   * progress.
   */
  #anchorForLeavers: Anchor | null = null;

  constructor(context: EpochsContext, state: { readonly epoch: EpochState }, parts: EpochsParts) {
    this.#context = context;
    this.#state = state;
    this.#parts = parts;
    this.#end = new EpochEnd(context, state.epoch, parts);
  }

  get status(): EpochStatus {
    const { number, slotsBefore, serial, pending, finalSlot } = this.#state.epoch;
    return { number, slotsBefore, serial, pending, finalSlot };
  }

  /**
   * Submits a `Ready` request, and repeats it in every status period until it has executed or the change is
   * gone.
   */
  sayReady(request: Request): void {
    request.valid = true;
    this.#readyRequest = request;
    this.#send(request);
  }

  /**
   * Whether a message is worth verifying. A guest's certificates never are, and neither are a former member's
   * requests.
   */
  admits(from: ReplicaId, message: Message): boolean {
    if (from < this.#context.faults.n || message instanceof FetchAnchor || message instanceof FetchNodes)
      return true;
    return message instanceof Forward && !this.#hasLeft(from);
  }

  /** Handles a message about epochs, and any message of a guest. Returns false for other messages. */
  receive(from: ReplicaId, message: Message): boolean {
    if (message instanceof FetchAnchor) this.#sendAnchor(from, message);
    else if (from >= this.#context.faults.n) this.#onGuestMessage(from, message);
    else if (message instanceof HandoverShare) this.#end.onShare(from, message);
    else return false;
    return true;
  }

  /**
   * Called after events. Reports a new pending change to the driver, and signs the handover when that is due.
   */
  poll(): void {
    const { epoch } = this.#state;
    const pending = epoch.pending?.digest ?? null;
    if (pending !== this.#reportedChange) {
      this.#reportedChange = pending;
      this.#context.outbox.push({ type: "epoch", news: { type: "change", pending: epoch.pending } });
    }
    if (epoch.finalSlot !== null) this.#end.poll();
  }

  /** Called when the timer for missing proofs expires. The handover then no longer waits for those proofs. */
  help(): void {
    this.#end.stopWaiting();
  }

  announce(): void {
    this.#end.announce();
  }

  /**
   * Called once per status period. Repeats this member's `Ready`, and requests the first slot of a new epoch.
   */
  renew(): void {
    if (this.#readyRequest !== null) this.#send(this.#readyRequest);
    if (this.#state.epoch.isOpening) this.#requestFirstSlot();
  }

  /**
   * Makes an idle epoch order its first slot. Members that have left wait for the checkpoint after that slot.
   */
  #requestFirstSlot(): void {
    const { self, hostKeys } = this.#context;
    const { epoch } = this.#state;
    const hostKey = hostKeys?.[self];
    if (hostKey === undefined) return;
    const fields = readyFields(hostKey, { epoch: epoch.number, serial: 0, change: NO_CHANGE });
    signHostRequest(this.#context, fields, (request) => {
      request.valid = true;
      this.#send(request);
    });
  }

  #send(request: Request): void {
    const { port } = this.#context;
    const { epoch } = this.#state;
    const { handler } = this.#parts;
    if (!epoch.awaits(request)) return;
    handler.hosts.onReady(request);
    port.broadcast(new Forward(request));
  }

  #hasLeft(peer: ReplicaId): boolean {
    const { faults, leavers = 0 } = this.#context;
    return peer >= faults.n && peer < faults.n + leavers;
  }

  /** A former member exits when it sees any stable checkpoint of this epoch, however long it was down. */
  #sendAnchor(to: ReplicaId, { stable }: FetchAnchor): void {
    const { newest } = this.#parts.checkpointer.anchors;
    this.#anchorForLeavers ??= newest;
    const anchor = this.#hasLeft(to) ? this.#anchorForLeavers : newest;
    if (anchor !== null && anchor.seq > stable) this.#context.port.send(to, anchor);
  }

  #onGuestMessage(from: ReplicaId, message: Message): void {
    const { port } = this.#context;
    const { checkpointer, handler } = this.#parts;
    if (this.#hasLeft(from)) port.report(from, Misbehaviour.NotForUs);
    else if (message instanceof FetchNodes) checkpointer.receive(from, message);
    else if (message instanceof Forward && message.request.valid === true)
      handler.hosts.onReady(message.request);
    else port.report(from, Misbehaviour.NotForUs);
  }
}
