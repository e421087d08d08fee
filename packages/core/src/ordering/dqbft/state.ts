import { InstanceProgress } from "../instance-progress.ts";
import type { OrdererContext } from "../orderer.ts";
import { Assignments } from "./assignments.ts";
import { Authenticator, type DqbftRecipe } from "./authenticator.ts";
import { Headers } from "./headers.ts";
import { Instances } from "./instances.ts";
import { OrderLog } from "./order-log.ts";
import type { OrderLimits, Reference } from "./order-value.ts";
import { Submissions } from "./submissions.ts";

/**
 * The instances, and the records of what the instances have accepted and decided. These parts call no other
 * part.
 */
export interface DqbftState {
  readonly limits: OrderLimits;
  readonly authenticator: Authenticator;
  readonly headers: Headers;
  readonly instances: Instances;
  readonly log: OrderLog;
  readonly assignments: Assignments;
  readonly submissions: Submissions;
  readonly progress: InstanceProgress;
}

/** Creates the n + 1 instances and the empty records. */
export function createState(recipe: DqbftRecipe, context: OrdererContext): DqbftState {
  const { n } = context.faults;
  const { orderEntriesMax: entriesMax, referencesPerInstanceMax } = context.parameters;
  const limits = { entriesMax, referencesPerInstanceMax, n };
  const authenticator = new Authenticator(recipe, context);
  const headers = new Headers(n);
  const header = ({ instance, seq }: Reference) => headers.get(instance, seq);
  return {
    limits,
    authenticator,
    headers,
    instances: new Instances({ recipe, context, limits, authenticator, header }),
    log: new OrderLog(limits),
    assignments: new Assignments(context.superior),
    submissions: new Submissions(),
    progress: new InstanceProgress(n + 1),
  };
}
