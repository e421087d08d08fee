import { present } from "@destiny/core/kernel/invariant";
import { isBefore, type OrderPosition } from "@destiny/core/replica/base/order-position";
import type { CallAnswer, ClientCall } from "../harness/client-call.ts";
import type { Harness } from "../harness/harness.ts";
import { checkHistory, describeHistoryResult, flawOf } from "../linearizability/check-history.ts";
import type { Action, Answer, Operation } from "../linearizability/history.ts";
import { isKeyed, readOperation, Tag } from "../plan/operations.ts";
import { CallOutcomes, executionsOf } from "./call-outcomes.ts";
import type { SequentialModel } from "./model/sequential-model.ts";
import { viewOf } from "./resources/read-bytes.ts";
import { demand } from "./violation.ts";

/** The search's limit for each key. A witness makes a longer search needless. */
const STEPS_MAX = 200_000;

/** A get that a gateway has answered from its replica's state. */
export interface StateReadRecord extends Pick<ClientCall, "operations" | "submittedAt"> {
  /** Null for a linearizable read; otherwise the position that the read must see. */
  readonly localAfter: OrderPosition | null;
  readonly answer: CallAnswer;
}

interface Placed extends OrderPosition {
  /** Orders the calls and reads that have the same `seq` and `entry`. */
  readonly position: number;
  readonly operations: readonly Operation[];
  readonly isLocal?: boolean;
}

/**
 * S4, S11, S12 and S21, at the end of a run: no call executed twice, however often it was signed, and what
 * clients believed is what one machine would have answered, in an order that agrees with real time. The order
 * of execution is tried as a witness first, and then a search that knows nothing of it. Byzantine clients
 * have keys of their own, and no part in this. Transactions have keys of their own too, and S18 checks their
 * order. `reads` stand in the witness at the positions that their answers name.
 */
export function checkClients(
  harness: Harness,
  model: SequentialModel,
  reads: readonly StateReadRecord[] = [],
): void {
  const placed = reads.map((read, index) => placeRead(`read ${index} of a gateway`, read, model.executed));
  const outcomes = new CallOutcomes(harness.plan, model);
  for (const [number, { calls }] of harness.clients.entries()) {
    for (const [index, call] of calls.entries()) {
      const name = `call ${index} of client ${number}`;
      const executed = outcomes.check(name, call);
      // A client may have several calls under way, so each call counts as a client of its own.
      if (executed !== undefined && isKeyed(call.operations))
        placed.push({ ...executed, operations: operationsOf(name, call) });
    }
  }
  for (const [number, client] of harness.clients.entries()) checkCallOrder(number, client.calls, model);
  placed.sort((a, b) => a.seq - b.seq || a.entry - b.entry || a.position - b.position);
  const flaw = flawOf(placed.flatMap(({ operations }) => operations));
  demand(flaw === null, "S12 linearizability", () => flaw ?? "");
  const order = placed.flatMap(({ operations, isLocal }) => (isLocal === true ? [] : operations));
  const verdict = checkHistory(order, { stepsMax: STEPS_MAX });
  const proven = verdict.type !== "violation";
  demand(proven, "S12 linearizability", () => describeHistoryResult(verdict));
}

/**
 * Places a read after the requests of the entry that its answer names. A local read may see any earlier state
 * that includes its token's write, so it counts as invoked when the run began.
 */
function placeRead(name: string, read: StateReadRecord, requests: number): Placed {
  const { localAfter, answer } = read;
  const isLocal = localAfter !== null;
  demand(
    !(isLocal && isBefore(answer.position, localAfter)),
    "S12 linearizability",
    () => `${name} has the token of slot ${localAfter?.seq}, and is answered before that write is visible`,
  );
  const submittedAt = isLocal ? 0 : read.submittedAt;
  const operations = operationsOf(name, { ...read, submittedAt });
  return { ...answer.position, position: requests + submittedAt, operations, isLocal };
}

/** S19: no call executes after a later call of its connection. */
function checkCallOrder(number: number, calls: readonly ClientCall[], model: SequentialModel): void {
  let earliest = { position: Number.POSITIVE_INFINITY, index: 0 };
  for (const [index, call] of [...calls.entries()].reverse()) {
    const name = `call ${index} of client ${number}`;
    const [executed] = executionsOf(call, model);
    if (executed === undefined || call.isOfClone === true) continue;
    const { position } = executed;
    demand(
      position < earliest.position || calls[earliest.index]?.connection !== call.connection,
      "S19 call order",
      () => `${name} executed after call ${earliest.index}`,
    );
    earliest = { position, index };
  }
}

function operationsOf(client: string, call: ClientCall | StateReadRecord): readonly Operation[] {
  const { submittedAt: invoked, answer } = call;
  const returned = answer?.at ?? null;
  const results = answer?.results;
  return call.operations.map((bytes, index) => {
    const { tag, key, value } = present(readOperation(bytes), "an operation of the plan");
    const result = results?.[index];
    const outcome = result === undefined ? null : outcomeOf(tag, result);
    const action = actionOf(tag, tag === Tag.Put ? u32(value, 0) : 0);
    return { client, key, action, invoked, returned, outcome };
  });
}

function actionOf(tag: number, value: number): Action {
  if (tag === Tag.Put) return { type: "put", value: `${value}` };
  return { type: tag === Tag.Get ? "get" : "delete" };
}

/** Byte 0 says that it was done, byte 1 whether there was a value, and a get's value follows. */
function outcomeOf(tag: number, result: Uint8Array): Answer {
  const existed = result[1] === 1;
  if (tag !== Tag.Get) return { type: "changed", existed };
  if (!existed) return { type: "found", value: null };
  return { type: "found", value: `${u32(result, 2)}` };
}

function u32(bytes: Uint8Array, at: number): number {
  return viewOf(bytes).getUint32(at, true);
}
