import type { TimerId } from "../../kernel/ids.ts";
import * as timers from "../base/root-timers.ts";
import type { ReplicaParts } from "./replica-parts.ts";

/** Passes an expired timer to its part. The replica itself handles the status timer. */
export function onRootTimeout(parts: ReplicaParts, timer: TimerId): void {
  if (timer === timers.HELP_TIMER) parts.pump.help();
  else if (timer === timers.TRANSFER_TIMER || timer === timers.TAKING_TIMER)
    parts.checkpointer.onTimer(timer);
  else if (timer === timers.TIME_TIMER) parts.clock.tick();
  else if (timer === timers.COMPARISON_TIMER) parts.proofs.comparison?.tick();
  else if (!parts.reads.expire(timer)) parts.batches.onTimer(timer);
}
