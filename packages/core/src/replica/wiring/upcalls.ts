import type { Digest, Micros, SequenceNumber } from "../../kernel/ids.ts";
import type { Delivery, OrdererSuperior } from "../../ordering/orderer.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { Anchor } from "../../wire/peers/anchor.ts";
import type { AssignRequest } from "../../wire/peers/messages.ts";
import type { Value } from "../../wire/value.ts";
import type { StateHooks } from "../execution/execution-state.ts";
import type { ReplicaParts } from "./replica-parts.ts";

/**
 * Every call from a part to one that is built after it. The callers get this object in their constructors, and may use it
 * from the first event on.
 */
export class Upcalls implements OrdererSuperior {
  #parts!: ReplicaParts;

  /** Called once, when all parts are built. */
  connect(parts: ReplicaParts): void {
    this.#parts = parts;
  }

  // From the orderer.

  execute(delivery: Delivery): void {
    this.#parts.step.execute(delivery);
  }

  assign(request: AssignRequest): void {
    const { context, state, orderer, handler, balancer } = this.#parts;
    if (state.epoch.hasEnded) return;
    context.history?.onAssigned(orderer.executed + 1, request);
    const former = handler.coordinatorOf(request.client);
    handler.admissionControl.setMoving(request.client, false);
    if (!state.executor.assign(request)) return;
    orderer.routing.left?.(former);
    handler.onAssigned(request.client);
    balancer?.onAssigned(request.client);
  }

  wants(request: AssignRequest): boolean {
    return this.#parts.state.executor.wants(request);
  }

  callerOf(key: Digest): Digest {
    return this.#parts.state.users.callerOf(key);
  }

  outrun(anchor: Anchor): void {
    this.#parts.checkpointer.onOutrun(anchor);
  }

  checkpoint(seq: SequenceNumber, part: Uint8Array): void {
    const { state, work, checkpointer, reads } = this.#parts;
    reads.onCheckpoint();
    state.epoch.onCheckpoint();
    work.reset();
    checkpointer.take(seq, part);
  }

  isCheckpointDue(): boolean {
    const { state, work } = this.#parts;
    return state.epoch.isCheckpointDue || work.isCheckpointDue;
  }

  awaitsCheckpoint(): boolean {
    const { context, checkpointer } = this.#parts;
    return context.unboundedCheckpoints !== true && checkpointer.awaitsAnchor();
  }

  get behind(): boolean {
    return this.#parts.checkpointer.behind;
  }

  hasBacklog(): boolean {
    return this.#parts.state.executor.rounds.hasBacklog;
  }

  forward(client: Digest): boolean {
    const { notices, handler } = this.#parts;
    return !notices.leavesToClient(client) && handler.forward(client);
  }

  disseminated(value: Value): void {
    this.#parts.batches.window?.onTaken(value);
  }

  dropped(value: Value): void {
    this.#parts.batches.onDropped(value);
  }

  readClock(subject: Digest, then: (reading: Request | null) => void): void {
    this.#parts.clock.witness.sign(subject, then);
  }

  moved(): void {
    this.#parts.batches.timed.onMoved();
    this.#parts.handler.onMoved();
  }

  // From the replicated state.

  readonly ofState: Omit<StateHooks, "push"> = {
    isPartitioned: () => this.#parts.orderer.routing.partitioned,
    evicted: (moved) => this.#parts.handler.onEvicted(moved),
    taken: (client, timestamp) => this.#parts.handler.onTaken(client, timestamp),
  };

  // From the outbox.

  get isFetchingState(): boolean {
    return this.#parts.checkpointer.isFetching;
  }

  // From the checkpointer.

  installed(seq: SequenceNumber): void {
    const { state, work, proofs, handler, reads } = this.#parts;
    state.background()?.checkProgram();
    work.reset();
    proofs.retire(seq);
    proofs.startFrom(seq);
    handler.onInstalled();
    reads.onInstalled();
  }

  // From admission control.

  sendNotice(client: Digest, uploadWait?: Micros): void {
    this.#parts.notices.send(client, uploadWait === undefined ? {} : { uploadWait });
  }
}
