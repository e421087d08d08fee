import { intervalOfPrefix } from "@destiny/core/key-value/bytes";
import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeRequest } from "@destiny/core/key-value/requests";
import { defaultParameters } from "@destiny/core/parameters";
import { WORK_LIMITS } from "@destiny/core/replica/execution/time/work-limits";
import { RequestHandler } from "@destiny/core/replica/intake/request-handler";
import { RequestPolicy } from "@destiny/core/replica/intake/request-policy";
import { Responder } from "@destiny/core/replica/intake/responder";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { PagedMap } from "@destiny/core/service/storage/paged-map";
import { SESSION_BYTES } from "@destiny/core/wire/clients/client-id";
import { decodeOutcome, OutcomeCode, RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import { expect, test } from "vitest";
import { keyOf, request, Stage } from "./stage.ts";

const NOW = 1_800_000_000_000;
/** Four operations make a turn, and twelve a round. */
const COST = WORK_LIMITS.identityMax / 4 + 100;

/** Records its commands, which are texts. All but `cheap` are costly. */
class Costly implements Service {
  readonly state = new PagedMap();
  readonly ran: string[] = [];
  readonly query = this.apply;

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    const text = Buffer.from(operation).toString();
    if (text === "schedule") for (let i = 0; i < 30; i += 1) invocation?.schedule(NOW, Buffer.from("due"));
    this.ran.push(text === "now" ? `${invocation?.now()}` : text);
    if (invocation?.work && text !== "cheap") invocation.work.units += text === "long" ? 20 * COST : COST;
    return operation;
  }
}

const command = (body: Uint8Array | string) => encodeOperation(OperationKind.Command, Buffer.from(body));
const numbered = (name: string, length: number) => Array.from({ length }, (_, at) => `${name}${at}`);
const calls = (name: string, texts: string[], timestamp = 1) => request(name, timestamp, texts.map(command));

function open(after?: Stage) {
  const service = new Costly();
  return { ran: service.ran, stage: new Stage({}, { service, ...(after && { after }) }) };
}

/** Ends rounds until no request waits, and returns the results of the replies. */
function drain(stage: Stage): (readonly Uint8Array[])[] {
  const replies = [];
  for (let round = 0; round < 200 && stage.state.time.deferred.size > 0; round += 1)
    replies.push(...stage.execute(...stage.readings(NOW)));
  return replies;
}

test("a costly request continues in later rounds and keeps its order, while another identity is served at once", () => {
  const { stage, ran } = open();
  const replies = stage.execute(
    calls("a", numbered("a", 30)),
    calls("a", ["last"], 2),
    calls("b", ["cheap"]),
  );
  expect([replies.length, ran]).toEqual([1, [...numbered("a", 4), "cheap", "a4"]]);
  expect(drain(stage).map(({ length }) => length)).toEqual([30, 1]);
  expect(ran.filter((text) => text !== "cheap")).toEqual([...numbered("a", 30), "last"]);
});

test("sessions and entries give an identity no further turns", () => {
  const { stage, ran } = open();
  for (const session of numbered("", 10))
    stage.execute(calls(keyOf("a") + session.padEnd(SESSION_BYTES), numbered("a", 4)));
  expect(ran).toHaveLength(8);
  expect(drain(stage)).toHaveLength(8);
});

test("after a long operation its identity waits for several rounds, and others do not wait", () => {
  const { stage, ran } = open();
  stage.execute(calls("a", ["long", "next"]), calls("b", ["cheap"]));
  for (let round = 0; round < 3; round += 1) stage.execute(...stage.readings(NOW));
  expect(ran).toEqual(["long", "cheap"]);
  expect(drain(stage)).toHaveLength(1);
});

test("a hundred entries without a round run one long operation", () => {
  const { stage, ran } = open();
  stage.execute(calls("a", Array(9).fill("long")));
  for (let entry = 1; entry <= 100; entry += 1) stage.execute(calls("b", ["cheap"], entry));
  expect(ran.filter((text) => text === "long")).toHaveLength(1);
});

test("an identity that is alone runs ten long operations in 30 rounds", () => {
  const { stage, ran } = open();
  stage.execute(calls("a", Array(50).fill("long")));
  for (let round = 0; round < 40; round += 1) {
    if (round === 10) ran.length = 0;
    stage.execute(...stage.readings(NOW));
  }
  expect(ran).toHaveLength(10);
});

test("the work of many identities is bounded together, and each gets a turn before any gets a second", () => {
  const { stage, ran } = open();
  const names = numbered("client", 24);
  stage.execute(...names.map((name) => calls(name, Array(50).fill(name))));
  expect(ran.splice(0)).toHaveLength(13);
  for (let round = 0; round < 2; round += 1) stage.execute(...stage.readings(NOW));
  expect(ran.toSorted()).toEqual(names.toSorted());
});

test("a replica that restarts between turns continues as one that does not", () => {
  const steady = open();
  steady.stage.execute(...["d", "a", "c", "b"].map((name) => calls(name, ["long", ...numbered(name, 9)])));
  const restarted = open(steady.stage);
  steady.ran.length = 0;
  for (const { stage } of [steady, restarted]) expect(drain(stage)).toHaveLength(4);
  expect(restarted.ran).toEqual(steady.ran);
  expect(restarted.stage.checkpoint().root).toBe(steady.stage.checkpoint().root);
});

test("a round refills a bucket before its identity must wait", () => {
  const { stage } = open();
  const { rounds } = stage.state.executor;
  const { changes } = stage.state.time;
  stage.execute(calls("a", numbered("a", 3)));
  expect([rounds.isAwaited, stage.state.time.changes > changes]).toEqual([true, true]);
  stage.execute(...stage.readings(NOW));
  expect(rounds.isAwaited).toBe(false);
  expect(stage.execute(calls("a", numbered("a", 4), 2))).toHaveLength(1);
});

test("an identity that is alone gets the work of all, also after a restart, until another identity calls", () => {
  const first = open().stage;
  first.execute(calls("a", numbered("a", 200)));
  for (let round = 0; round < WORK_LIMITS.aloneRounds; round += 1) first.execute(...first.readings(NOW));
  const { stage, ran } = open(first);
  stage.execute(...stage.readings(NOW));
  expect(ran).toHaveLength(12);
  expect(stage.execute(calls("b", ["cheap"]))).toHaveLength(1);
  ran.length = 0;
  stage.execute(...stage.readings(NOW));
  expect(ran).toHaveLength(4);
});

test("a request that waits for turns does not stop the agreed time", () => {
  const { stage, ran } = open();
  stage.execute(calls("a", numbered("a", 100)));
  stage.execute(...stage.readings(NOW));
  stage.execute(calls("b", ["now"]));
  for (const later of [1, 2]) stage.execute(...stage.readings(NOW + later));
  expect(ran).toContain(`${NOW + 2}`);
});

test("turns go on while the clocks disagree", () => {
  const { stage, ran } = open();
  stage.execute(calls("a", numbered("a", 8)));
  stage.execute(stage.reading("host 0", NOW), stage.reading("host 1", NOW + 60_000));
  expect([ran.length, stage.state.time.now]).toEqual([8, 0]);
});

test("without room to wait, the operations beyond the turn fail as overloaded and do not run", () => {
  const { stage, ran } = open();
  const replies = stage.execute(
    ...numbered("a", 17).map((name, at) => calls("a", numbered(name, 5), at + 1)),
  );
  expect(ran).toHaveLength(4);
  expect(replies.flat().slice(4).map(decodeOutcome)).toEqual(
    Array(81).fill({ ok: false, code: OutcomeCode.Overloaded }),
  );
});

test("an identity with many deferred requests gets Busy until they have run, and another identity does not", () => {
  const { stage } = open();
  const replies: Reply[] = [];
  const outbox = { push: ({ reply }: { reply: Reply }) => replies.push(reply) };
  const context = { self: 0, parameters: defaultParameters(3), outbox } as never;
  const orderer = { routing: { coordinatorOf: () => 0, away: [] } } as never;
  const policy = new RequestPolicy(context, stage.state, { orderer });
  const responder = new Responder(context, stage.state, { orderer, policy });
  const handler = new RequestHandler(context, stage.state, {
    orderer,
    policy,
    responder,
    upcalls: { sendNotice() {} },
  } as never);
  const sessionOf = (name: string): string => keyOf("a") + name.padEnd(SESSION_BYTES);
  const submit = (client: string): unknown => {
    handler.submit(calls(client, ["cheap"]));
    return replies.pop() ?? handler.takeBatch().length;
  };
  stage.execute(calls("a", ["long", "next"]));
  expect(submit(sessionOf("early"))).toBe(1);
  stage.execute(...numbered("", 10).map((name) => calls(sessionOf(name), ["x".repeat(500_000)])));
  expect([submit(sessionOf("late")), submit("b")]).toMatchObject([{ code: RefusalCode.Busy }, 1]);
  drain(stage);
  expect(submit(sessionOf("late"))).toBe(1);
});

test("costly scheduled commands are spread over rounds", () => {
  const { stage, ran } = open();
  stage.execute(calls("a", ["schedule"]));
  const counts = Array.from({ length: 14 }, () => {
    stage.execute(...stage.readings(NOW));
    return ran.length - 1;
  });
  expect([...counts.slice(0, 2), counts.at(-1)]).toEqual([12, 24, 30]);
});

test("a transaction that compares 33 MB exceeds the limit of work", () => {
  const stage = new Stage({}, { service: new KeyValue() });
  const compare = Array(128).fill({ key: "k", target: "value", operator: "!=", operand: new Uint8Array(0) });
  const transaction = encodeRequest({
    type: "transaction",
    withRevisions: false,
    compare,
    success: [],
    failure: [],
  });
  const replies = stage.execute(
    request("a", 1, [encodePut("k", new Uint8Array(260_000)), transaction].map(command)),
  );
  expect(replies.flat().map(decodeOutcome)[1]).toMatchObject({
    ok: false,
    text: expect.stringMatching(/LIMIT_EXCEEDED: .* units of work/),
  });
});

// Replicas of two versions must count alike. If one of these counts changes, the change needs a feature level.
function workOf(service: Service, operations: readonly Uint8Array[], isRestarted: boolean): number[] {
  const counts: number[] = [];
  const apply = (operation: Uint8Array, invocation?: Invocation): Uint8Array => {
    const result = service.apply(operation, invocation);
    counts.push(Math.ceil(invocation?.work?.units ?? 0));
    return result;
  };
  const counting = { state: service.state, apply, query: apply };
  let stage = new Stage({}, { service: counting });
  for (const [at, operation] of operations.entries()) {
    if (isRestarted) stage = new Stage({}, { service: counting, after: stage });
    stage.execute(request("a", at + 1, [command(operation)]));
  }
  return counts;
}

test("commands on collections have fixed counts of work, also directly after a restart", () => {
  const numbers = defineService({
    name: "numbers",
    collections: { all: collection<number>().withIndexes({ value: (value) => value }) },
    commands: {
      fill({ all }, count: number) {
        for (let at = 0; at < count; at += 1) all.set(`${at}`, at);
      },
      scan: ({ all }, limit: number) => [...all.entries({ limit })].length,
    },
  });
  const operations = [numbers.command("fill", 200), numbers.command("scan", 1), numbers.command("scan", 200)];
  const counts = workOf(numbers.create(), operations, false);
  expect(counts).toEqual([2987, 21, 635]);
  expect(workOf(numbers.create(), operations, true)).toEqual(counts);
});

test("operations of the store have fixed counts of work, also directly after a restart", () => {
  const keys = intervalOfPrefix(new Uint8Array(0));
  const rangeAt = (revision: number) =>
    encodeEtcdRequest({
      type: "transaction",
      compare: [],
      success: [{ type: "range", keys, revision, take: 9, withValues: true }],
      failure: [],
    });
  const puts = [1, 100_000, 1].map((size) => encodePut("k", new Uint8Array(size)));
  const operations = [...puts, rangeAt(0), ...puts, rangeAt(2)];
  const counts = workOf(new KeyValue(), operations, false);
  expect(counts).toEqual([0, 0, 0, 22, 52, 1702, 1028, 116]);
  expect(workOf(new KeyValue(), operations, true)).toEqual(counts);
});
