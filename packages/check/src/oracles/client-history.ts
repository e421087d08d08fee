import { present } from "@destiny/core/kernel/invariant";
import { isBefore, type OrderPosition } from "@destiny/core/replica/reads/order-position";
import type { Harness } from "../harness/harness.ts";
import type { CallAnswer, ClientCall, SessionClient } from "../harness/session-client.ts";
import { checkHistory, describeHistoryResult, flawOf } from "../linearizability/check-history.ts";
import type { Action, Answer, Operation } from "../linearizability/history.ts";
import { isKeyed, readOperation, Tag } from "../plan/operations.ts";
import { evictsClients } from "../plan/plan.ts";
import { viewOf } from "./read-bytes.ts";
import { type ModelAnswer, type SequentialModel, sameResults } from "./sequential-model.ts";
import { demand } from "./violation.ts";

/** For each key. A witness makes a longer search needless. */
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
 * S4, S11 and S12, at the end of a run: no call executed twice, however often it was signed, and what clients believed is what one
 * machine would have answered, in an order that agrees with real time. The order of execution is tried as a witness first, and
 * then a search that knows nothing of it. Byzantine clients have keys of their own, and no part in this.
 * Transactions have keys of their own too, and S18 checks their order.
 * `reads` stand in the witness at the positions that their answers name.
 */
export function checkClients(
  harness: Harness,
  model: SequentialModel,
  reads: readonly StateReadRecord[] = [],
): void {
  const placed = reads.map((read, index) => placeRead(`read ${index} of a gateway`, read, model.executed));
  for (const [number, { key, calls }] of harness.clients.entries()) {
    for (const [index, call] of calls.entries()) {
      const name = `call ${index} of client ${number}`;
      const mayFail = evictsClients(harness.plan) || harness.plan.keptBytesMax !== undefined;
      demand(call.failure === null || mayFail, "L1 liveness", () => `${name} failed: ${call.failure}`);
      const executed = executionOf(name, call, (timestamp) => model.answer(key, timestamp));
      // A client may have several calls under way, so each call counts as a client of its own.
      if (executed !== undefined && isKeyed(call.operations))
        placed.push({ ...executed, operations: operationsOf(name, call) });
    }
  }
  for (const [number, client] of harness.clients.entries()) checkCallOrder(number, client, model);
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

/** S19: from feature level 4, no call executes after a later call of its client. */
function checkCallOrder(
  number: number,
  { key, calls }: Pick<SessionClient, "key" | "calls">,
  model: SequentialModel,
): void {
  let earliest = { position: Number.POSITIVE_INFINITY, index: 0 };
  for (const [index, call] of [...calls.entries()].reverse()) {
    const name = `call ${index} of client ${number}`;
    const [executed] = call.timestamps.flatMap((timestamp) => model.answer(key, timestamp) ?? []);
    if (executed === undefined || !call.isOrdered) continue;
    const { position } = executed;
    demand(
      position < earliest.position,
      "S19 call order",
      () => `${name} executed after call ${earliest.index}`,
    );
    earliest = { position, index };
  }
}

/** The one execution of a call, if there is one. It must be what the client believes. */
function executionOf(
  name: string,
  { timestamps, answer }: ClientCall,
  modelAnswer: (timestamp: number) => ModelAnswer | undefined,
): ModelAnswer | undefined {
  const executed = timestamps.filter((timestamp) => modelAnswer(timestamp) !== undefined);
  demand(executed.length <= 1, "S4 mapping", () => `${name} executed as requests ${executed.join(", ")}`);
  if (answer === null) return modelAnswer(executed[0] ?? 0);
  const expected = modelAnswer(answer.timestamp);
  demand(
    expected !== undefined && sameResults(expected.results, answer.results),
    "S11 reply",
    () => `${name} has an answer to request ${answer.timestamp} that is not the model's`,
  );
  return expected;
}

function operationsOf(client: string, call: ClientCall | StateReadRecord): readonly Operation[] {
  const { submittedAt: invoked, answer } = call;
  const [returned, results] = [answer?.at ?? null, answer?.results];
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
