import { hash as nodeHash } from "node:crypto";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Jobs } from "../../../effects/jobs.ts";
import { Port } from "../../../effects/port.ts";
import { FaultModel } from "../../../kernel/fault-model.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { KeyValue } from "../../../key-value/key-value.ts";
import { defaultParameters } from "../../../parameters.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import type { Service } from "../../../service/interface/service.ts";
import { encodeJson } from "../../../service/values/canonical-json.ts";
import { OutcomeCode } from "../../../wire/clients/reply.ts";
import { LIMITS } from "../../../wire/limits.ts";
import { Poll } from "../../../wire/peers/poll-messages.ts";
import { END_OF_SLOT, type OrderPosition, START } from "../../base/order-position.ts";
import type { TransferProgress } from "../../checkpoints/transfer/state-transfer.ts";
import { createExecutionState } from "../../execution/execution-state.ts";
import { ReadRouter } from "../read-router.ts";
import type { StateAnswer } from "./state-queries.ts";

const CALLER = "g".repeat(32);
const SLOTS_BEFORE = 10;
const hash = (bytes: Uint8Array): string => nodeHash("sha256", bytes, "binary");
const probe = defineService({
  name: "probe",
  version: 1,
  initial: () => ({ count: 0 }),
  commands: {},
  queries: {
    caller: (_state, _args, context) => context.caller,
    now: (_state, _args, context) => context.now,
    id: (_state, _args, context) => Reflect.get(context, "id"),
    random: (_state, _args, context) => Reflect.get(context, "random").call(context),
    write: (state) => Object.assign(state, { count: 1 }),
  },
});

function stageOf(service: Service = probe.create()) {
  const effects: Effect[] = [];
  const options = {
    self: 0,
    faults: FaultModel.hybrid(3),
    hash,
    service,
    explainsFailures: true,
    parameters: defaultParameters(3),
    clientPolicy: { type: "list", clients: new Set([CALLER]) },
    replies: "proven",
    epoch: { number: 1, slotsBefore: SLOTS_BEFORE, administrators: { keys: [], threshold: 1 } },
  } as const;
  const state = createExecutionState({ ...options, isPartitioned: () => true, push: () => {} });
  const orderer = { executed: 0 };
  const checkpointer = { transfer: null as TransferProgress | null };
  const outbox = { push: (effect: Effect) => void effects.push(effect) };
  const port = new Port(outbox, ROOT);
  const context = { ...options, outbox, port, jobs: new Jobs(port), runId: 1 };
  const { queries, served, unanimous } = new ReadRouter(context, state, {
    orderer,
    checkpointer,
    status: { isConfirmed: true },
  });
  const answers: (StateAnswer | null)[] = [];
  const ask = (name: string, after: OrderPosition = START): void => {
    const operation = encodeOperation(OperationKind.Query, encodeJson([name]));
    queries.open({ caller: CALLER, operation, after, reply: (answer) => void answers.push(answer) });
  };
  /** Performs the effects, and returns the answers since the last call. */
  const deliver = (): (StateAnswer | null)[] => {
    queries.proceed();
    for (const effect of effects.splice(0)) if (effect.type === "answer") effect.deliver();
    return answers.splice(0);
  };
  return { queries, served, unanimous, effects, state, orderer, checkpointer, answers, ask, deliver };
}

test("a query sees its caller, cannot write, and is answered only through an effect", () => {
  const { ask, answers, deliver } = stageOf();
  ask("caller");
  ask("write");
  expect(answers).toEqual([]);
  expect(deliver().map((answer) => answer?.outcome)).toEqual([
    { ok: true, result: encodeJson("67".repeat(32)) },
    {
      ok: false,
      code: OutcomeCode.ServiceFailed,
      text: expect.stringContaining("does not change the state"),
    },
  ]);
});

test.each(["now", "id", "random"])("a query that reads context.%s is left to the order", (name) => {
  const { ask, deliver } = stageOf();
  ask(name);
  ask("caller");
  expect(deliver().map((answer) => answer?.outcome.ok)).toEqual([undefined, true]);
});

test.each([
  ["no reads", undefined, { verified: true, current: true, local: true }],
  ["verified reads", { verified: true }, { verified: false, current: true, local: true }],
  [
    "all linearizable reads",
    { verified: true, includes: () => true },
    { verified: false, current: false, local: true },
  ],
] as const)("a service that orders %s answers the others without a slot", (_, readsWithSlot, reads) => {
  const query = (): Uint8Array => Uint8Array.of(1);
  const { queries, unanimous, answers, deliver } = stageOf({
    state: new KeyValue().state,
    apply: query,
    query,
    readsWithSlot,
  });
  const operation = encodeOperation(OperationKind.Query, query());
  const [current, local] = [false, true].map((isLocal) => {
    queries.open({
      caller: CALLER,
      operation,
      after: START,
      isLocal,
      reply: (answer) => void answers.push(answer),
    });
    return deliver()[0]?.outcome.ok === true;
  });
  expect({ verified: unanimous?.voucher !== undefined, current, local }).toEqual(reads);
});

test("a result above the limit is refused", () => {
  const query = (): Uint8Array => new Uint8Array(LIMITS.resultBytesMax + 1);
  const { ask, deliver } = stageOf({ state: new KeyValue().state, apply: query, query });
  ask("any");
  expect(deliver()[0]?.outcome).toEqual({ ok: false, code: OutcomeCode.ResultTooLarge });
});

test("the client policy holds", () => {
  const { served } = stageOf();
  expect([served.admits(CALLER), served.admits("x".repeat(32))]).toEqual([true, false]);
});

test("a query waits for its entry, in slots that count from the genesis", () => {
  const { ask, deliver, served, orderer } = stageOf();
  for (const seq of [13, 11, 9]) ask("caller", { seq, entry: 1 });
  expect(deliver()).toMatchObject([{ seq: SLOTS_BEFORE, entry: END_OF_SLOT }]);
  served.onExecuted({ seq: 11, entry: 0 });
  expect(deliver()).toEqual([]);
  served.onExecuted({ seq: 11, entry: 1 });
  expect(deliver()).toMatchObject([{ seq: 11, entry: 1 }]);
  // A state transfer executes no entry.
  orderer.executed = 5;
  expect(deliver()).toMatchObject([{ seq: 15, entry: END_OF_SLOT }]);
});

test("no query is answered during a state transfer, or after the end of the epoch", () => {
  const { ask, deliver, checkpointer, state } = stageOf();
  checkpointer.transfer = {} as TransferProgress;
  ask("caller");
  expect(deliver()).toEqual([]);
  checkpointer.transfer = null;
  expect(deliver()).toHaveLength(1);
  Object.defineProperty(state.epoch, "hasEnded", { value: true });
  ask("caller");
  expect(deliver()).toEqual([]);
});

test("a poll gets the last executed entry, until the epoch ends", () => {
  const { served, unanimous, effects, state } = stageOf();
  const poll = new Poll({ askerRun: 5, serial: 6 });
  served.onExecuted({ seq: 11, entry: 1 });
  unanimous?.receive(2, poll);
  Object.defineProperty(state.epoch, "hasEnded", { value: true });
  unanimous?.receive(2, poll);
  expect(effects).toMatchObject([{ to: 2, message: { askerRun: 5, serial: 6, run: 1, seq: 11, entry: 1 } }]);
});
