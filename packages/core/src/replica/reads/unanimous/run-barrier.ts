import { OperationKind } from "../../../service/interface/operation.ts";
import { encoded, numbers } from "../../../wire/fields.ts";
import { Reader, unlessMalformed } from "../../../wire/reader.ts";
import type { Request } from "../../../wire/request.ts";

/**
 * The barrier that names runs of members. It was made after those runs began, so it is ordered after all that
 * their earlier runs have executed. Its outcome is `Malformed`, like that of every barrier.
 */
export function encodeRunBarrier(runIds: readonly number[]): Uint8Array {
  return Uint8Array.of(OperationKind.Barrier, ...encoded(numbers, runIds));
}

/** Whether a request is a barrier that names this run. */
export function namesRun(request: Request, runId: number): boolean {
  const operation = request.firstKind === OperationKind.Barrier && request.soleOperation;
  if (!operation || operation.length === 1) return false;
  return unlessMalformed(() => numbers.read(new Reader(operation.subarray(1))))?.includes(runId) === true;
}
