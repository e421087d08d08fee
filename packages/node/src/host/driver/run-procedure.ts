import type { Procedure } from "@destiny/core/kernel/procedure";

/** Runs a procedure on real devices. Nothing else runs between a synchronous operation and the next one. */
export async function runProcedure<T>(procedure: Procedure<T>): Promise<T> {
  let step = procedure.next();
  while (step.done !== true)
    step = procedure.next(step.value instanceof Promise ? await step.value : step.value);
  return step.value;
}
