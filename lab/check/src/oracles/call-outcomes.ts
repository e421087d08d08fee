import { ClosedError, DeadlineError, OverloadedError, RefusedError } from "@destiny/client/client-errors";
import type { ClientCall } from "../harness/client-call.ts";
import { evictsClients, type Plan } from "../plan/plan.ts";
import { type ModelAnswer, type SequentialModel, sameResults } from "./model/sequential-model.ts";
import { demand } from "./violation.ts";

type Answers = Pick<SequentialModel, "answer">;

/**
 * The executions of a call's own requests. Another connection's request may have the same client and
 * timestamp.
 */
export function executionsOf({ requests }: Pick<ClientCall, "requests">, model: Answers): ModelAnswer[] {
  return requests.flatMap(({ client, timestamp, digest }) => {
    const executed = model.answer(client, timestamp);
    return executed?.digest === digest ? [executed] : [];
  });
}

/** S4 and S21: compares each call's outcome with the executed requests. */
export class CallOutcomes {
  readonly #plan: Plan;
  readonly #model: Answers;
  readonly #owners = new Map<ModelAnswer, string>();

  constructor(plan: Plan, model: Answers) {
    this.#plan = plan;
    this.#model = model;
  }

  /** Checks a call, and returns its one execution if there is one. */
  check(name: string, call: ClientCall): ModelAnswer | undefined {
    const [executed, again] = executionsOf(call, this.#model);
    demand(
      again === undefined,
      "S4 mapping",
      () => `${name} executed in slots ${executed?.seq} and ${again?.seq}`,
    );
    const { answer, failure } = call;
    demand(failure === null || this.#mayFail(call), "L1 liveness", () => `${name} failed: ${failure}`);
    if (executed === undefined) {
      demand(answer === null, "S21 own answer", () => `${name} was answered and never executed`);
      return undefined;
    }
    const owner = this.#owners.get(executed);
    demand(owner === undefined, "S21 own answer", () => `${owner} and ${name} executed as one request`);
    this.#owners.set(executed, name);
    demand(!deniesExecution(failure), "S21 own answer", () => `${name} executed, and was told: ${failure}`);
    if (answer === null) return executed;
    const { seq, entry } = answer.position;
    demand(
      sameResults(executed.results, answer.results) && seq === executed.seq && entry === executed.entry,
      "S11 reply",
      () => `${name} has an answer that is not the model's`,
    );
    return executed;
  }

  #mayFail(call: ClientCall): boolean {
    const plan = this.#plan;
    if (call.isOfClone === true || evictsClients(plan) || plan.keptBytesMax !== undefined) return true;
    if (plan.connections !== true) return false;
    const removesKeys = plan.decisions.some((each) => each.kind === "change" && each.type === "clients");
    return call.failure instanceof ClosedError || removesKeys;
  }
}

/** Whether the error tells the caller that the call has had no effect. */
export function deniesExecution(error: unknown): boolean {
  if (error instanceof DeadlineError) return !error.sent;
  if (error instanceof RefusedError) return !error.mayHaveExecuted;
  return error instanceof OverloadedError;
}
