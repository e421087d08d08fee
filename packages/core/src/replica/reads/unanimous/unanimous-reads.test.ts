import { hash as nodeHash } from "node:crypto";
import { decodeFrame, encodeFrame } from "@destiny/protocols/frames";
import { expect, test, vi } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Jobs } from "../../../effects/jobs.ts";
import { Port } from "../../../effects/port.ts";
import { FaultModel } from "../../../kernel/fault-model.ts";
import { BULK_BYTES_MIN } from "../../../kernel/flow.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Delivery } from "../../../ordering/orderer.ts";
import { defaultParameters } from "../../../parameters.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import { encodeJson } from "../../../service/values/canonical-json.ts";
import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import { Request } from "../../../wire/clients/request.ts";
import {
  bundleSubject,
  type CallerBundle,
  decodeBundleAnswer,
  encodeBundle,
  type QueryBundle,
  SHARED_BUNDLES_MAX,
  VouchAnswer,
  VouchAsk,
  type VouchLeaf,
} from "../../../wire/clients/unanimous-reads.ts";
import { encodeBatch } from "../../../wire/peers/batch.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { START } from "../../base/order-position.ts";
import { ReadCounts } from "../../base/read-plan.ts";
import { ReadTopic } from "../../base/read-source.ts";
import { createExecutionState } from "../../execution/execution-state.ts";
import { ReadRouter } from "../read-router.ts";
import { VOUCH_LIMITS } from "./limits.ts";
import { encodeRunBarrier } from "./run-barrier.ts";
import { AnswerReader } from "./shared-messages.ts";

const ALICE = "a".repeat(32);
const BOB = "b".repeat(32);
const STRANGER = "c".repeat(32);
const RUN = 7;
const SIGNATURE = new Uint8Array(64);
const hash = (bytes: Uint8Array): string => nodeHash("sha256", bytes, "binary");
const service = defineService({
  name: "probe",
  initial: () => ({}),
  commands: {},
  queries: {
    caller: (_state, _args, context) => context.caller,
    now: (_state, _args, context) => context.now,
    long: () => "x".repeat(200_000),
  },
});

function bundleOf(name = "caller", epoch = 0): Uint8Array {
  const queries = [encodeOperation(OperationKind.Query, encodeJson([name]))];
  return encodeBundle({ epoch, nonce: new Uint8Array(16), needsPosition: false, queries });
}

/** Member 0 of three, which has executed a barrier for this run id. */
function start(named = RUN) {
  const effects: Effect[] = [];
  const options = {
    self: 0,
    faults: FaultModel.hybrid(3),
    hash,
    service: service.create(),
    runId: RUN,
    clock: () => 6_000,
    parameters: defaultParameters(3),
    clientPolicy: { type: "list", clients: new Set([ALICE, BOB]) },
    replies: "proven",
  } as const;
  const state = createExecutionState({ ...options, isPartitioned: () => true, push: () => {} });
  const outbox = { push: (effect: Effect) => void effects.push(effect) };
  const port = new Port(outbox, ROOT);
  const parts = {
    state,
    outbox,
    port,
    readCounts: new ReadCounts(),
    jobs: new Jobs(port),
    checkpointer: { transfer: null },
    status: { isConfirmed: true },
  };
  const reads = present(
    new ReadRouter({ ...options, ...parts }, state, { ...parts, orderer: { executed: 0 } }).unanimous,
    "reads",
  );
  const fields = { client: ALICE, timestamp: 1, operations: [encodeRunBarrier([named])] };
  const value = encodeBatch([Request.create(fields, hash, () => SIGNATURE)], hash, false);
  reads.polls.awaitedRuns();
  reads.onExecuted({ seq: 1, entry: 0, value } as Delivery);
  for (const peer of [1, 2]) reads.collector?.onStatus(peer);
  /** Signs, and returns the effects since the last call. */
  const drain = (): Effect[] => {
    for (const effect of effects)
      if (effect.type === "certify")
        parts.jobs.complete(effect.job.ticket, {
          type: "certified",
          share: SIGNATURE,
          certificate: SIGNATURE,
        });
    return effects.splice(0);
  };
  const ask = (caller = ALICE, bundle = bundleOf()): VouchAnswer => {
    reads.receive(1, new VouchAsk({ caller, bundle, ...START, further: [] }));
    return drain().find((effect) => effect.type === "send")?.message as VouchAnswer;
  };
  const open = (request: Uint8Array) => {
    const reply = vi.fn();
    reads.openAll([{ client: ALICE, topic: ReadTopic.Unanimous, request, reply }]);
    return reply;
  };
  return { ...parts, reads, drain, ask, open, running: options.service };
}

test("a vouch is for one caller", () => {
  const { ask } = start();
  expect(ask(ALICE).subject).not.toBe(ask(BOB).subject);
  expect(ask(ALICE).vouch?.digests).not.toEqual(ask(BOB).vouch?.digests);
});

test("a member vouches for no result while a queue of scheduled commands is behind", () => {
  const { ask, state } = start();
  vi.spyOn(state.time.commands, "isAnyBehind", "get").mockReturnValue(true);
  expect(ask().vouch?.digests).toEqual([hash(new Uint8Array(0))]);
});

test("an account with the deficit of a long operation gets no vouch", () => {
  const { ask, state } = start();
  state.workLimiter.spend(ALICE, 600_000);
  expect([ask(ALICE).vouch, ask(BOB).vouch]).toEqual([null, expect.anything()]);
});

test("a collector passes no long query on, and runs none of that account for a minute", () => {
  const { open, drain, reads, running } = start();
  const query = vi.spyOn(running, "query").mockImplementation((_, invocation) => {
    present(invocation?.work, "a meter").units += 600_000;
    return new Uint8Array(1);
  });
  for (let tick = 0; tick < 240; tick += 1) {
    expect(open(bundleOf())).toHaveBeenCalledOnce();
    reads.tick();
  }
  expect(drain().filter(({ type }) => type === "broadcast")).toEqual([]);
  expect(query).toHaveBeenCalledOnce();
  open(bundleOf());
  expect(query).toHaveBeenCalledTimes(2);
});

test("a member vouches for no result while its clock shows that a scheduled command is overdue", () => {
  const { ask, state } = start();
  vi.spyOn(state.time.commands, "hasDeadline", "get").mockReturnValue(true);
  const dueTime = vi.spyOn(state.time.commands, "dueTime", "get").mockReturnValue(5_001);
  expect(ask().vouch).toEqual(start().ask().vouch);
  dueTime.mockReturnValue(5_000);
  expect(ask().vouch?.digests).toEqual([hash(new Uint8Array(0))]);
});

test("a member refuses a stranger, another epoch, and all during a transfer or after the epoch's end", () => {
  const { ask, state, checkpointer } = start();
  expect([ask(STRANGER).vouch, ask(ALICE, bundleOf("caller", 1)).vouch]).toEqual([null, null]);
  Object.assign(checkpointer, { transfer: {} });
  expect(ask().vouch).toBeNull();
  checkpointer.transfer = null;
  expect(ask().vouch).not.toBeNull();
  vi.spyOn(state.epoch, "hasEnded", "get").mockReturnValue(true);
  expect(ask().vouch).toBeNull();
});

test("a member asks for a barrier after that of another run, and after a state transfer", () => {
  const transferred = start();
  transferred.reads.onInstalled();
  for (const { ask } of [start(RUN - 1), transferred])
    expect(ask()).toMatchObject({ vouch: null, newRun: RUN });
});

test("a client that has used its budget is refused until the next tick, and others are served", () => {
  const { ask, reads } = start();
  let served = 0;
  while (served < 200 && ask(ALICE, bundleOf("long")).vouch !== null) served += 1;
  expect(served).toBeLessThan(200);
  expect(ask(BOB).vouch).not.toBeNull();
  reads.tick();
  expect(ask(ALICE).vouch).not.toBeNull();
});

test("the answer waits for all members, and then like a reply for the log", () => {
  const { ask, open, reads, drain } = start();
  const { vouch } = ask();
  const reply = open(bundleOf());
  const answer = new VouchAnswer({
    subject: bundleSubject(ALICE, bundleOf(), hash),
    vouch,
    newRun: null,
    further: [],
  });
  for (const from of [1, 1, 3]) reads.receive(from, answer);
  expect(drain().map(({ type }) => type)).not.toContain("answer");
  reads.receive(2, answer);
  expect(reply).not.toHaveBeenCalled();
  expect(drain().map(({ type }) => type)).toEqual(["answer"]);
});

test.each([
  { peers: "one peer has", callers: [ALICE, BOB], effects: ["answer"] },
  { peers: "all peers have", callers: [BOB, BOB], effects: ["certify", "answer"] },
])("if $peers another result, the collector's next effects are $effects", ({ callers, effects }) => {
  const { ask, open, reads, drain } = start();
  const vouches = callers.map((caller) => ask(caller).vouch);
  const subject = bundleSubject(ALICE, bundleOf(), hash);
  open(bundleOf());
  drain();
  for (const [index, vouch] of vouches.entries())
    reads.receive(1 + index, new VouchAnswer({ subject, vouch, newRun: null, further: [] }));
  expect(drain().map(({ type }) => type)).toEqual(effects);
});

test("no peer is asked about a malformed bundle or the time, and a read without answers ends with the timer", () => {
  const { open, reads, drain } = start();
  expect(open(Uint8Array.of(1))).toHaveBeenCalledWith(ReadRefusal.Malformed);
  open(bundleOf("now"));
  expect(drain().map(({ type }) => type)).not.toContain("broadcast");
  const reply = open(bundleOf());
  for (let tick = 1; tick < VOUCH_LIMITS.lifeTicks; tick += 1) reads.tick();
  drain();
  reads.tick();
  expect(reply).toHaveBeenCalledWith(ReadRefusal.Unavailable);
  expect(drain()).toEqual([]);
});

test("bundles that reach no peer do not keep a late member from being asked again", () => {
  const { open, reads, drain } = start();
  open(bundleOf());
  for (let tick = 0; tick < VOUCH_LIMITS.lifeTicks; tick += 1) reads.tick();
  drain();
  for (const bundle of [bundleOf("now"), bundleOf("caller", 1), bundleOf(), bundleOf("long")]) open(bundle);
  expect(drain().filter(({ type }) => type === "broadcast")).toHaveLength(1);
});

type Member = ReturnType<typeof start>;

/** Opens a read, to which both peers answer as the member would, but for this change. */
function collect({ ask, open, reads, drain }: Member, change: Partial<VouchAnswer> = {}): void {
  const answer = new VouchAnswer({ ...ask(), ...change });
  open(bundleOf());
  drain();
  for (const peer of [1, 2]) reads.receive(peer, answer);
  drain();
}

const READS_BY_REASON: Record<string, (member: Member) => unknown> = {
  present: (member) => collect(member),
  restart: (member) => collect(member, { vouch: null, newRun: 9 }),
  refused: (member) => collect(member, { vouch: null }),
  "results-differ": (member) => collect(member, { vouch: member.ask(BOB).vouch }),
  query: ({ open }) => open(bundleOf("now")),
  "not-serving": ({ open }) => open(bundleOf("caller", 1)),
  busy: ({ open }) => [open(bundleOf()), open(bundleOf())],
  "member-down": ({ open, reads }) => [open(bundleOf()), reads.collector?.onLinkDown(1)],
  "member-late"({ open, reads }) {
    open(bundleOf());
    for (let tick = 0; tick < VOUCH_LIMITS.lifeTicks; tick += 1) reads.tick();
  },
};

test.each(Object.entries(READS_BY_REASON))("a collector counts a read with the reason %s", (reason, read) => {
  const member = start();
  read(member);
  const way = reason === "present" ? "members" : "ordered";
  expect(member.readCounts.rows.filter(([count]) => count > 0)).toEqual([[1, way, reason]]);
});

const QUERY = encodeOperation(OperationKind.Query, encodeJson(["caller"]));

/** Alice's bundles with different nonces. They take paths, unless `change` says otherwise. */
function bundlesOf(count: number, change: Partial<QueryBundle> = {}): CallerBundle[] {
  return Array.from({ length: count }, (_, index) => {
    const fields = { epoch: 0, nonce: Uint8Array.of(index), needsPosition: false, takesPaths: true };
    return { caller: ALICE, bundle: encodeBundle({ ...fields, queries: [QUERY], ...change }) };
  });
}

function questionOf([first, ...further]: readonly CallerBundle[], after = START): VouchAsk {
  return new VouchAsk({ ...present(first, "a bundle"), ...after, further });
}

/** Opens reads in one event, and returns their `reply` functions. */
function openAll({ reads }: Member, bundles: readonly CallerBundle[]) {
  const topic = ReadTopic.Unanimous;
  const all = bundles.map(({ caller, bundle }) => ({
    client: caller,
    topic,
    request: bundle,
    reply: vi.fn(),
  }));
  reads.openAll(all);
  return all.map(({ reply }) => reply);
}

function messagesIn(effects: readonly Effect[]): (VouchAsk | VouchAnswer)[] {
  return effects.flatMap((effect) => ("message" in effect ? (effect.message as VouchAsk | VouchAnswer) : []));
}

/** Each effect's type, with the number of bundles if it has a message. Timers are left out. */
function summaryOf(effects: readonly Effect[]): string[] {
  return effects
    .filter(({ type }) => type !== "set-timer")
    .map((effect) =>
      [effect.type, ...messagesIn([effect]).map(({ further }) => 1 + further.length)].join(" "),
    );
}

/** The paths that each client gets if both peers send these answers; its refusal if it gets no vouches. */
function pathsAfter(bundles: readonly CallerBundle[], answers: readonly (VouchAsk | VouchAnswer)[]) {
  const collector = start();
  const replies = openAll(collector, bundles);
  for (const peer of [1, 2]) for (const answer of answers) collector.reads.receive(peer, answer);
  for (const effect of collector.drain()) if (effect.type === "answer") effect.deliver();
  return replies.map(({ mock }) => {
    const outcome = mock.lastCall?.[0];
    if (typeof outcome !== "object") return outcome;
    return decodeBundleAnswer(outcome.answer, hash).vouches.map(({ path }) => path);
  });
}

function answersTo(bundles: readonly CallerBundle[]): Effect[] {
  const { reads, drain } = start();
  reads.receive(1, questionOf(bundles));
  return drain();
}

test("reads that arrive together share a question and a signature, and later ones wait for no answer", () => {
  const collector = start();
  const bundles = bundlesOf(5);
  openAll(collector, bundles.slice(0, 3));
  expect(summaryOf(collector.drain())).toEqual(["broadcast 3", "certify"]);
  openAll(collector, bundles.slice(3));
  expect(summaryOf(collector.drain())).toEqual(["broadcast 2", "certify"]);
  expect(summaryOf(answersTo(bundles))).toEqual(["certify", "send 5"]);
});

test("a bundle that takes no paths has a question and signatures of its own, and its client gets no path", () => {
  const bundles = [...bundlesOf(1, { takesPaths: false }), ...bundlesOf(2)];
  const collector = start();
  openAll(collector, bundles);
  expect(summaryOf(collector.drain())).toEqual(["certify", "broadcast 1", "broadcast 2", "certify"]);
  const answers = answersTo(bundles);
  expect(summaryOf(answers)).toEqual(["certify", "certify", "send 1", "send 2"]);
  const pathsAt = (index: number) => Array(3).fill({ index, count: 2, siblings: [expect.any(String)] });
  expect(pathsAfter(bundles, messagesIn(answers))).toEqual([
    Array(3).fill(undefined),
    pathsAt(0),
    pathsAt(1),
  ]);
});

test("a member that puts a bundle without paths into a tree spoils only that bundle", () => {
  const bundles = [...bundlesOf(1, { takesPaths: false }), ...bundlesOf(1)];
  const [alone, shared] = messagesIn(answersTo(bundles)) as [VouchAnswer, VouchAnswer];
  const further = [{ ...present(alone.vouch, "a vouch"), subject: alone.subject }];
  const paths = pathsAfter(bundles, [new VouchAnswer({ ...shared, further })]);
  expect(paths).toEqual([ReadRefusal.Unavailable, expect.any(Array)]);
});

test("a member's tree gives no paths to another member's tree that begins alike", () => {
  const [answer] = messagesIn(answersTo(bundlesOf(3))) as [VouchAnswer];
  const [second, third] = answer.further as [VouchLeaf, VouchLeaf];
  for (const last of [
    [],
    [{ ...third, subject: STRANGER }],
    [{ ...third, digests: [STRANGER] }],
    [{ ...third, digests: [] }],
    [{ ...third, state: { ...third.state, seq: 9 } }],
  ]) {
    const reader = new AnswerReader(hash);
    reader.partsOf(new VouchAnswer({ ...answer, further: [second, ...last] }));
    expect(reader.partsOf(answer)).toEqual(new AnswerReader(hash).partsOf(answer));
  }
});

test("malformed and refused bundles do not keep the others of their question from being answered", () => {
  const [first, second, third] = bundlesOf(3) as [CallerBundle, CallerBundle, CallerBundle];
  const malformed = { caller: ALICE, bundle: Uint8Array.of(1) };
  const bundles = [malformed, first, { ...second, caller: STRANGER }, malformed, third];
  expect(summaryOf(answersTo(bundles))).toEqual(["report", "send 1", "certify", "send 2"]);
});

test("bundles that have waited for an entry share a signature only with those of their collector", () => {
  const { reads, drain } = start();
  const next = { seq: 2, entry: 0 };
  for (const [index, bundle] of bundlesOf(3).entries())
    reads.receive(index === 0 ? 2 : 1, questionOf([bundle], next));
  expect(summaryOf(drain())).toEqual([]);
  reads.onExecuted({ ...next, value: encodeBatch([], hash, false) } as Delivery);
  reads.proceed();
  const sent = drain().flatMap((effect) =>
    effect.type === "send" ? [[effect.to, ...summaryOf([effect])]] : [],
  );
  expect(sent).toEqual([
    [2, "send 1"],
    [1, "send 2"],
  ]);
});

test.each([1, 7, 62])("questions and answers about bundles of %i queries stay short, and decode", (count) => {
  const bundles = bundlesOf(count === 1 ? 150 : 40, { queries: Array(count).fill(QUERY) });
  const collector = start();
  openAll(collector, bundles);
  for (const messages of [messagesIn(collector.drain()), messagesIn(answersTo(bundles))]) {
    expect(messages.flatMap((first) => [first, ...first.further])).toHaveLength(bundles.length);
    for (const message of messages) {
      const frame = encodeFrame(ROOT, message);
      expect(frame.length).toBeLessThan(BULK_BYTES_MIN);
      expect(decodeFrame(frame, hash).message).toEqual(message);
    }
  }
});

test("a message has at most 64 bundles, however short they are", () => {
  const bundles = bundlesOf(SHARED_BUNDLES_MAX + 1, { queries: [Uint8Array.of(OperationKind.Query)] });
  const collector = start();
  openAll(collector, bundles);
  expect(messagesIn(collector.drain()).map(({ further }) => 1 + further.length)).toEqual([64, 1]);
  expect(() => decodeFrame(encodeFrame(ROOT, questionOf(bundles)), hash)).toThrow(DecodeError);
});

test("each bundle of a question counts against the budgets", () => {
  const { reads, drain, running } = start();
  const query = vi.spyOn(running, "query").mockImplementation((_, invocation) => {
    present(invocation?.work, "a meter").units += VOUCH_LIMITS.clientUnits / 10;
    throw new Error("a failure is not shared, so each bundle has a run");
  });
  const others = bundlesOf(20).map(({ bundle }) => ({ caller: BOB, bundle }));
  reads.receive(1, questionOf([...bundlesOf(20), ...others]));
  expect(query).toHaveBeenCalledTimes(15);
  expect(summaryOf(drain()).at(-1)).toBe("send 15");
});

test("a path shows nothing of another reader's bundle that can be computed without its nonce", () => {
  const [own] = bundlesOf(1) as [CallerBundle];
  const siblingsBeside = (nonce: number): unknown => {
    const bundles = [own, ...bundlesOf(1, { nonce: Uint8Array.of(nonce) })];
    return pathsAfter(bundles, messagesIn(answersTo(bundles)))[0][1].siblings;
  };
  expect(siblingsBeside(1)).toEqual(siblingsBeside(1));
  expect(siblingsBeside(1)).not.toEqual(siblingsBeside(2));
});
