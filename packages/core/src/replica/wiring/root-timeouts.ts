import type { TimerId } from "../../kernel/ids.ts";
import * as timers from "../base/root-timers.ts";
import type { ClockReader } from "../clock/clock-reader.ts";
import type { BatchSource } from "../intake/batch-source.ts";
import type { SuperiorParts } from "./superior.ts";

/** The parts of a replica that set timers of the root instance. */
export interface TimedParts extends Pick<SuperiorParts, "pump" | "checkpointer" | "reads" | "proofs"> {
  readonly clock: ClockReader;
  readonly batches: BatchSource;
}

/** Passes an expired timer to its part. The replica itself handles the status timer. */
export function onRootTimeout(parts: TimedParts, timer: TimerId): void {
  if (timer === timers.HELP_TIMER) parts.pump.help();
  else if (timer === timers.TRANSFER_TIMER) parts.checkpointer.tick();
  else if (timer === timers.TAKING_TIMER) parts.checkpointer.proceed();
  else if (timer === timers.TIME_TIMER) parts.clock.tick();
  else if (timer === timers.COMPARISON_TIMER) parts.proofs.comparison?.tick();
  else if (!parts.reads.expire(timer)) parts.batches.onTimer(timer);
}
