import { Jobs } from "../../effects/jobs.ts";
import { type Outbox, Port } from "../../effects/port.ts";
import { ROOT } from "../../kernel/ids.ts";
import { Transit } from "../../kernel/transit.ts";
import { repliesOf } from "../../parameters.ts";
import type { PartContext } from "../base/part-context.ts";
import { historyInEpoch, observerInEpoch } from "../epochs/slot-offset.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { ReplicaOptions } from "./replica-options.ts";

/** The driver's options, and what all parts of a replica share. */
export type ReplicaContext = ReplicaOptions & PartContext;

/** Makes the context of a replica whose parts push their effects into `outbox` in place of the driver's. */
export function contextOf(
  options: ReplicaOptions,
  { epoch, users }: ExecutionState,
  outbox: Outbox,
): ReplicaContext {
  const { self, faults, parameters, links, clientPolicy } = options;
  const port = new Port(outbox, ROOT);
  return {
    ...options,
    outbox,
    port,
    jobs: new Jobs(port),
    transit: links && new Transit(self, faults, links, parameters.suspicionDelay),
    callerOf: clientPolicy.issuers && ((key) => users.callerOf(key)),
    replies: repliesOf(options, parameters),
    observer: observerInEpoch(options.observer, epoch),
    history: historyInEpoch(options.history, epoch),
  };
}
