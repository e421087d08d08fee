import type { ReplicaId } from "../../../kernel/ids.ts";
import { OperationKind } from "../../../service/interface/operation.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { encoded, numbers } from "../../../wire/fields.ts";
import { Reader, unlessMalformed } from "../../../wire/reader.ts";

/**
 * The barrier that names runs of members. It was made after those runs began, so it is ordered after all that
 * their earlier runs have executed. Its outcome is `Malformed`, like that of every barrier.
 */
export function encodeRunBarrier(runIds: readonly number[]): Uint8Array {
  return Uint8Array.of(OperationKind.Barrier, ...(runIds.length > 0 ? encoded(numbers, runIds) : []));
}

/** Such a barrier counts only as the sole operation of its request. */
export function namesRuns(operation: Uint8Array): boolean {
  return operation[0] === OperationKind.Barrier && operation.length > 1;
}

/** None unless the request is such a barrier. */
export function numbersOfBarrier(request: Request): readonly number[] {
  const operation = request.firstKind === OperationKind.Barrier && request.soleOperation;
  if (!operation || !namesRuns(operation)) return [];
  return unlessMalformed(() => numbers.read(new Reader(operation.subarray(1)))) ?? [];
}

/**
 * A member that restarts forgets what it has executed. Its word on the present therefore counts only at a
 * replica that has executed a barrier that names the member's run.
 */
export class RunBarriers {
  /** For each member at most one run, which no executed barrier has named. */
  readonly awaited: Map<ReplicaId, number> = new Map();
  readonly #named = new Map<ReplicaId, number>();

  /** Whether a barrier has named this run. Otherwise the run is awaited from now on. */
  check(member: ReplicaId, runId: number): boolean {
    if (this.#named.get(member) === runId) return true;
    this.awaited.set(member, runId);
    return false;
  }

  onExecuted(request: Request): void {
    const runIds = numbersOfBarrier(request);
    if (runIds.length === 0) return;

    for (const [member, runId] of this.awaited) {
      if (!runIds.includes(runId)) continue;
      this.awaited.delete(member);
      this.#named.set(member, runId);
    }
  }

  forget(member: ReplicaId): void {
    this.#named.delete(member);
  }
}
