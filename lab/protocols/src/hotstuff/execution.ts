import type { InstanceId, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { OrdererContext } from "@destiny/core/ordering/orderer";
import type { ReassignmentRouting } from "../shared/reassignment-routing.ts";
import { type BlockPosition, type ChainedBlock, encodePart, GENESIS } from "./chain.ts";
import { leaderOf } from "./messages.ts";

export interface ExecutionOptions
  extends Pick<OrdererContext, "faults" | "parameters" | "superior" | "observer"> {
  readonly instance: InstanceId;
  readonly routing: ReassignmentRouting;
}

/** Executes committed blocks in order, and takes checkpoints (hotstuff.md 6). */
export class Execution {
  readonly #options: ExecutionOptions;
  /** The committed blocks that have not executed, by height. */
  readonly #committed = new Map<SequenceNumber, ChainedBlock>();
  #executed: SequenceNumber = GENESIS.seq;
  #checkpoint: SequenceNumber = GENESIS.seq;

  constructor(options: ExecutionOptions) {
    this.#options = options;
  }

  /** Height of the last executed block. */
  get executed(): SequenceNumber {
    return this.#executed;
  }

  /** The number of committed blocks that wait for a stable checkpoint. */
  get backlog(): number {
    return this.#committed.size;
  }

  /** Resumes from a checkpoint above all committed blocks. */
  restart({ seq }: BlockPosition): void {
    this.#executed = seq;
    this.#checkpoint = seq;
  }

  onCommitted(link: ChainedBlock): void {
    const { observer, instance } = this.#options;
    observer?.onStage("ordered", instance, link.seq);
    this.#committed.set(link.seq, link);
  }

  /** Executes the committed blocks, until too many checkpoints are not stable. */
  proceed(): void {
    while (this.#committed.size > 0 && !this.#options.superior.awaitsCheckpoint?.())
      this.#execute(present(this.#committed.get(this.#executed + 1), "committed blocks must have no gap"));
  }

  #execute(link: ChainedBlock): void {
    const { superior, observer, parameters, faults, instance, routing } = this.#options;
    const { seq, view, block } = link;
    const { value, assignments } = present(block, "a newly committed block must have its contents");
    const delivery = { seq, entry: 0, coordinator: leaderOf(view, faults.n), value };
    superior.execute(delivery);
    observer?.onExecuted(instance, seq, delivery);
    for (const request of assignments) {
      superior.assign(request);
      routing.settle(request);
    }
    this.#executed = seq;
    this.#committed.delete(seq);
    if (seq - this.#checkpoint < parameters.checkpointPeriod && !superior.isCheckpointDue()) return;
    this.#checkpoint = seq;
    superior.checkpoint(seq, encodePart(link));
  }
}
