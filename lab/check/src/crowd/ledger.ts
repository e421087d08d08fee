import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { deniesExecution } from "../oracles/call-outcomes.ts";

const KEYS = 100;
/** A value ends with the number of its call. */
const NUMBER_BYTES = 4;

/** One put of a user. Times are in seconds, and infinite until they have come. */
export interface Call {
  readonly began: number;
  ended: number;
  /** When the first replica has executed the call. */
  executed: number;
  outcome: "open" | "answered" | "refused" | "unknown";
}

/** Records what users are told of their calls, and what replicas execute. */
export class Ledger {
  readonly calls: Call[] = [];
  readonly #now: () => number;
  #repeats = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Makes a put of this size through `execute`. */
  async call(bytes: number, execute: (operation: Uint8Array) => Promise<unknown>): Promise<void> {
    const call: Call = { began: this.#now(), ended: Infinity, executed: Infinity, outcome: "open" };
    const number = this.calls.push(call) - 1;
    const value = new Uint8Array(bytes);
    endOf(value).setUint32(0, number);
    try {
      await execute(encodeOperation(OperationKind.Command, encodePut(`k${number % KEYS}`, value)));
      call.outcome = "answered";
    } catch (error) {
      call.outcome = deniesExecution(error) ? "refused" : "unknown";
    }
    call.ended = this.#now();
  }

  /** Makes the store of one run of a replica report its puts. */
  watch<Store extends Pick<Service, "apply">>(store: Store): Store {
    const apply = store.apply.bind(store);
    const applied = new Set<Call>();
    store.apply = (operation, invocation) => {
      const call = this.calls[endOf(operation).getUint32(0)];
      if (call !== undefined) {
        if (applied.has(call)) this.#repeats += 1;
        applied.add(call);
        call.executed = Math.min(call.executed, this.#now());
      }
      return apply(operation, invocation);
    };
    return store;
  }

  /** The ways in which the executions contradict what users were told. */
  violations(): string[] {
    const count = (outcome: Call["outcome"], hasExecuted: boolean): number =>
      this.calls.filter((call) => call.outcome === outcome && Number.isFinite(call.executed) === hasExecuted)
        .length;
    const counts = {
      "refused calls that executed": count("refused", true),
      "answered calls that did not execute": count("answered", false),
      "repeated executions": this.#repeats,
    };
    return Object.entries(counts).flatMap(([what, cases]) => (cases > 0 ? `${what}: ${cases}` : []));
  }
}

function endOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset + length - NUMBER_BYTES, NUMBER_BYTES);
}
