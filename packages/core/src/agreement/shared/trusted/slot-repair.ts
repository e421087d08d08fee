import type { ReplicaId } from "../../../kernel/ids.ts";
import { FetchBodies } from "../../../wire/catch-up.ts";
import type { AgreementContext } from "../../agreement.ts";
import type { CatchUpRules } from "../catch-up.ts";
import type { TrustedSlot } from "./slot.ts";

/** The messages that `CatchUp` sends for a slot: those of the protocol's phase, and a request for a missing value. */
export class SlotRepair<Slot extends TrustedSlot> implements CatchUpRules<Slot> {
  readonly #context: AgreementContext;
  readonly #phase: CatchUpRules<Slot>;

  constructor(context: AgreementContext, phase: CatchUpRules<Slot>) {
    this.#context = context;
    this.#phase = phase;
  }

  /** Answers a peer's Pull for one slot, as the protocol's phase does. */
  answer(to: ReplicaId, slot: Slot, values: boolean): number {
    return this.#phase.answer(to, slot, values);
  }

  /**
   * Retransmits for a stalled slot. If the slot has a commit certificate, also fetches the value by digest:
   * the Prepare that peers hold may be certified in a configuration that this replica cannot verify.
   */
  help(slot: Slot, age: number): void {
    this.#phase.help(slot, age);
    const { self, faults, port } = this.#context;
    const peer = (self + age) % faults.n;
    if (slot.commit !== null && age > 1 && peer !== self)
      port.send(peer, new FetchBodies({ digests: [slot.commit.digest] }));
  }
}
