import type { Digest, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { Delivery, Rulebook } from "@destiny/core/ordering/orderer";

/** The batch or assignment that must execute next. */
export type Expected =
  | {
      readonly type: "batch";
      readonly seq: SequenceNumber;
      readonly entry: number;
      readonly coordinator: ReplicaId;
      readonly digest: Digest;
    }
  | { readonly type: "assign"; readonly client: Digest; readonly nonce: number };

/**
 * Base class of rulebooks that list the expected executions one part at a time, where a part is a round or a
 * slot, and compare the actual executions with that list.
 */
export abstract class ListedRules implements Rulebook {
  /** The remaining expected executions of the current part. */
  protected readonly expected: Expected[] = [];

  /** Appends the executions of the next part to `expected`. Returns a description of a violation, or null. */
  protected abstract open(replica: ReplicaId): string | null;

  executed(replica: ReplicaId, { seq, entry, coordinator, value }: Delivery): string | null {
    return this.#compare(replica, (next) => {
      if (next.type !== "batch" || next.seq !== seq || next.entry !== entry) return false;
      return next.coordinator === coordinator && next.digest === value.digest;
    });
  }

  assigned(replica: ReplicaId, move: { readonly client: Digest; readonly nonce: number }): string | null {
    return this.#compare(
      replica,
      (next) => next.type === "assign" && next.client === move.client && next.nonce === move.nonce,
    );
  }

  #compare(replica: ReplicaId, isSame: (next: Expected) => boolean): string | null {
    while (this.expected.length === 0) {
      const wrong = this.open(replica);
      if (wrong !== null) return wrong;
    }
    const next = this.expected.shift() as Expected;
    if (isSame(next)) return null;
    if (next.type === "assign") return "something else is executed than a client's move, which comes next";
    return `something else is executed than ${next.seq}.${next.entry} of coordinator ${next.coordinator}, which comes next`;
  }
}
