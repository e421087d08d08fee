import { present } from "@destiny/core/kernel/invariant";
import type { Parameters } from "@destiny/core/parameters";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { MessageTable } from "@destiny/core/replica/state/messages/message-table";
import { internal } from "@destiny/core/service/calling/checked-function";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import {
  decodeMessagePage,
  decodeMessageSummary,
  encodeMessageOperation,
  type MessageOperation,
  onlyReadsMessages,
  textOfMessageId,
} from "@destiny/core/wire/clients/outgoing-messages";
import { decodeOutcome, type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { keyOf, request, Stage, timed } from "./stage.ts";

const NOW = 1_800_000_000_000;
const ANY = {
  "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) },
} as const;
const names = new Map(["alpina", "beacon", "cargo"].map((name) => [keyOf(name), name]));
const clientPolicy = { type: "list", clients: new Set([...names.keys(), keyOf("nameless")]), names } as const;

type Message = { to: string; body?: unknown; key?: string };
type Context = { send(channel: string, message: Message): string; schedule(...call: unknown[]): void };
type State = { rate: number; sent: number; answers: unknown[] };

const service = defineService({
  name: "sender",
  initial: (): State => ({ rate: 1, sent: 0, answers: [] }),
  channels: { erp: { message: ANY, answer: "answered" } },
  commands: {
    send(state: State, messages: Message[], context: unknown) {
      state.sent += 1;
      return messages.map((each) => (context as Context).send("erp", each));
    },
    plan: (_: State, at: number, context: unknown) => (context as Context).schedule(at, "settle"),
    setRate: (state: State, rate: number) => void Object.assign(state, { rate }),
    settle: (state: State, _: unknown, context: unknown) =>
      (context as Context).send("erp", { to: "alpina", body: state.rate }),
    answered: internal((state: State, answered: unknown, { callerName }) =>
      state.answers.push([callerName, answered]),
    ),
  },
  queries: { all: (state: State) => state },
});

let timestamp = 0;

/** A cluster's state, with the calls of clients and gateways. */
class Cluster extends Stage {
  constructor(options: ConstructorParameters<typeof Stage>[1] = {}, parameters: Partial<Parameters> = {}) {
    super(parameters, { ...options, service: service.create(), overrides: { clientPolicy } });
  }

  submit(name: string, operation: Uint8Array): Outcome {
    timestamp += 1;
    const [[result] = []] = this.execute(...timed(NOW + timestamp, request(name, timestamp, [operation])));
    return decodeOutcome(present(result, "a result"));
  }

  call(name: string, ...call: unknown[]): unknown {
    const kind = call[0] === "all" ? OperationKind.Query : OperationKind.Command;
    const outcome = this.submit(name, encodeOperation(kind, encodeUtf8(JSON.stringify(call))));
    return outcome.ok ? decodeJson(outcome.result) : outcome.text;
  }

  send(...messages: Message[]): string[] {
    return this.call("cargo", "send", messages) as string[];
  }

  ask(name: string, operation: MessageOperation): Outcome {
    return this.submit(name, bytesOf(operation));
  }

  acknowledge(name: string, number: number, answer?: string): Outcome {
    const json = answer === undefined ? undefined : encodeUtf8(answer);
    return this.ask(name, { type: "acknowledge", channel: "erp", number, answer: json });
  }

  waiting(name: string, after = 0) {
    const page = resultIn(this.ask(name, { type: "page", channel: "erp", after, countMax: 1_000 }));
    return decodeMessagePage(page).map(({ id, number, body }) => ({
      id: textOfMessageId(id),
      number,
      body: decodeUtf8(body),
    }));
  }

  isHeld(name: string): boolean {
    return decodeMessageSummary(resultIn(this.ask(name, { type: "summary" }))).isHeld;
  }

  get answers(): unknown[] {
    return (this.call("cargo", "all") as State).answers;
  }

  restored(restoredAt = NOW): Cluster {
    return new Cluster({ after: this, epoch: { number: 0, slotsBefore: 99, restoredAt } });
  }
}

function bytesOf(operation: MessageOperation): Uint8Array {
  const kind = onlyReadsMessages(operation) ? OperationKind.Query : OperationKind.Command;
  return encodeOperation(kind, encodeMessageOperation(operation));
}

function resultIn(outcome: Outcome): Uint8Array {
  if (outcome.ok) return outcome.result;
  throw new Error(outcome.text);
}

test("only a key with the organisation's name reads and acknowledges its messages", () => {
  const cluster = new Cluster();
  const [id] = cluster.send({ to: "alpina", body: "secret" });
  expect(cluster.waiting("beacon")).toEqual([]);
  expect(resultIn(cluster.acknowledge("beacon", 1, "1"))).toEqual(Uint8Array.of(0));

  const user = { organisation: "alpina", user: "ann", roles: [] };
  const caller = userIdOf("alpina", "ann", digestOf);
  const occasion = { caller, user, origin: caller, isScheduled: false, seq: 9, entry: 0, time: NOW };
  const { messages, time } = cluster.state;
  const runner = new OperationRunner({ ...cluster.options, messages, schedule: time.commands });
  const forbidden = { ok: false, code: OutcomeCode.Forbidden };
  for (const operation of [
    { type: "summary" },
    { type: "page", channel: "erp", after: 0, countMax: 1 },
    { type: "acknowledge", channel: "erp", number: 1 },
    { type: "confirm" },
  ] as const) {
    expect(cluster.ask("nameless", operation)).toMatchObject(forbidden);
    expect(runner.runOne(bytesOf(operation), occasion, 0)).toMatchObject(forbidden);
  }
  expect(cluster.waiting("alpina")).toEqual([{ id, number: 1, body: '"secret"' }]);
  expect(cluster.answers).toEqual([]);
});

test("a query changes no message, and its result is neither shared between names nor kept past a change", () => {
  const cluster = new Cluster();
  cluster.send({ to: "alpina" });
  const acknowledge = encodeMessageOperation({ type: "acknowledge", channel: "erp", number: 1 });
  const runner = new OperationRunner({ ...cluster.options, messages: cluster.state.messages });
  const read = (operation: Uint8Array) => runner.runBorrowed(operation, keyOf("alpina"));
  expect(read(encodeOperation(OperationKind.Query, acknowledge))).toMatchObject({
    code: OutcomeCode.Malformed,
  });
  expect(read(bytesOf({ type: "summary" }).subarray(0, -1))).toMatchObject({ code: OutcomeCode.Malformed });
  expect(read(bytesOf({ type: "summary" }))?.ok).toBe(true);
  expect(runner).toMatchObject({ callerReads: 2 | 4, hasReadReplica: true });
  expect(cluster.waiting("alpina")).toHaveLength(1);
});

test("of several acknowledgements only the first answer runs, also across a restart", () => {
  const before = new Cluster();
  const [id] = before.send({ to: "alpina", body: [1] }, { to: "alpina" });
  expect([...(before.state.time.pendingCommands?.awaited?.() ?? [])]).toHaveLength(2);
  expect(resultIn(before.acknowledge("alpina", 1, '{"voucher": 7}'))).toEqual(Uint8Array.of(1));
  const cluster = new Cluster({ after: before });
  expect(resultIn(cluster.acknowledge("alpina", 1, '{"voucher": 8}'))).toEqual(Uint8Array.of(0));
  cluster.acknowledge("alpina", 2);
  expect(cluster.answers).toEqual([["alpina", { id, to: "alpina", message: [1], answer: { voucher: 7 } }]]);
  cluster.send({ to: "alpina" });
  expect(cluster.waiting("alpina").map(({ number }) => number)).toEqual([3]);
});

test("an answer can add no member to its call, and no attachment or sealed value that the message lacks", () => {
  const cluster = new Cluster();
  const file = { attachment: "a".repeat(64), size: 1, type: "text/plain" };
  const sealed = {
    name: "n",
    entry: "e",
    writer: "beacon",
    readers: [{ organisation: "alpina" }],
    sealed: "x",
  };
  cluster.send({ to: "alpina", body: { file } });
  for (const answer of [
    '1,"to":"beacon"',
    JSON.stringify([{ ...file, size: 2 }]),
    JSON.stringify({ sealed }),
  ])
    expect(cluster.acknowledge("alpina", 1, answer)).toMatchObject({ code: OutcomeCode.InvalidArguments });
  expect(cluster.acknowledge("alpina", 1, JSON.stringify({ echo: file })).ok).toBe(true);
  expect(cluster.answers).toHaveLength(1);
});

test("a message to an unknown name, and too many messages, fail their command", () => {
  const cluster = new Cluster();
  expect(cluster.send({ to: "alpina" }, { to: "alpin" })).toContain('no key with the name "alpin"');
  expect(cluster.send(...Array(257).fill({ to: "alpina" }))).toContain("at most 256 messages");
  expect(cluster.waiting("alpina")).toEqual([]);
});

test("pages have a bounded size, and a restart keeps the order, the counts and the digest", () => {
  const cluster = new Cluster();
  const before = cluster.state.quota.account.fixedBytes;
  cluster.send(...Array(5).fill({ to: "alpina", body: "x".repeat(60_000) }));
  cluster.send(...Array(256).fill({ to: "beacon" }));
  cluster.send({ to: "beacon" });
  cluster.acknowledge("beacon", 2);
  expect(cluster.state.quota.account.fixedBytes - before).toBeGreaterThan(300_000);
  const restarted = new Cluster({ after: cluster });
  expect(restarted.checkpoint().root).toBe(cluster.checkpoint().root);
  expect(restarted.state.messages?.backlogs).toEqual(cluster.state.messages?.backlogs);
  expect(restarted.state.messages?.storedBytes).toBe(cluster.state.messages?.storedBytes);
  const numbers = (name: string, after: number) => restarted.waiting(name, after).map(({ number }) => number);
  expect([numbers("alpina", 0), numbers("alpina", 3)]).toEqual([
    [1, 2, 3],
    [4, 5],
  ]);
  expect(numbers("beacon", 0)).toEqual([1, ...Array.from({ length: 255 }, (_, index) => index + 3)]);
});

test("equal messages of different calls, or of one call, share an id only if they have the same key", () => {
  const cluster = new Cluster();
  const plain = { to: "alpina", body: 1 };
  const keyed = { ...plain, key: "k" };
  const others = [
    { ...keyed, body: 2 },
    { ...keyed, to: "beacon" },
    { ...keyed, key: "l" },
  ];
  const ids = [...cluster.send(keyed, plain, plain), ...cluster.send(plain), ...cluster.send(...others)];
  expect(new Set(ids).size).toBe(7);
  expect(cluster.send(plain, keyed)[1]).toBe(ids[0]);
});

test("a restore keeps the ids, and a repeated command has its old id only for the same content", () => {
  const exported = new Cluster();
  const [kept] = exported.send({ to: "alpina", body: "kept" });
  exported.call("cargo", "plan", NOW + 3_600_000);
  const settle = (cluster: Cluster, rate: number) => {
    cluster.call("cargo", "setRate", rate);
    cluster.agree(NOW + 3_600_000);
    return cluster.waiting("alpina");
  };
  const [lost, same, other] = [
    settle(new Cluster({ after: exported }), 1),
    settle(exported.restored(), 1),
    settle(exported.restored(), 2),
  ];
  expect(lost.map(({ body }) => body)).toEqual(['"kept"', "1"]);
  expect(same.map(({ id }) => id)).toEqual([kept, lost[1]?.id]);
  expect(other.map(({ body }) => body)).toEqual(['"kept"', "2"]);
  expect(other[1]?.id).not.toBe(lost[1]?.id);
  expect(other[1]?.number).toBeGreaterThan(lost[1]?.number ?? Number.NaN);
});

test("each organisation confirms each restore for itself, and no other change holds its messages", () => {
  const first = new Cluster();
  expect(new Cluster({ after: first, epoch: { number: 1, slotsBefore: 9 } }).isHeld("alpina")).toBe(false);
  first.ask("beacon", { type: "confirm" });
  const restored = first.restored();
  restored.ask("alpina", { type: "confirm" });
  const later = new Cluster({ after: restored, epoch: { number: 1, slotsBefore: 9 } });
  expect([later.isHeld("alpina"), later.isHeld("beacon")]).toEqual([false, true]);
  expect(later.restored().isHeld("alpina")).toBe(true);
});

test.each([
  { count: 2, bytes: 1_000_000 },
  { count: 1_000, bytes: 270 },
])("a full backlog holds up neither other recipients nor other senders (%o)", (limit) => {
  const messages = new MessageTable({ knows: () => true, partyOf: (id) => id, restoreMark: () => 0, limit });
  messages.open({ get: () => undefined, put: () => false, delete: () => true, entries: () => [] });
  const runner = new OperationRunner({ ...new Cluster().options, messages });
  const run = (from: string, to: string[], isScheduled = false): string => {
    const call = encodeUtf8(JSON.stringify(["send", to.map((each) => ({ to: each }))]));
    const occasion = { caller: keyOf(from), origin: keyOf(from), isScheduled, seq: 1, entry: 0, time: NOW };
    const outcome = runner.runOne(encodeOperation(OperationKind.Command, call), occasion, 0);
    return outcome?.ok ? "sent" : String(outcome?.text);
  };
  const full = 'the backlog of messages to "alpina" is full: its gateway must deliver them';
  expect([run("cargo", ["alpina", "alpina"]), run("cargo", ["alpina"])]).toEqual(["sent", full]);
  expect(run("beacon", ["alpina"])).toBe("sent");
  expect(run("cargo", ["alpina", "beacon"])).toBe("sent");
  expect(run("cargo", ["alpina"], true)).toBe("sent");
  expect([run("cargo", ["beacon", "alpina"]), run("cargo", ["alpina"], true)]).toEqual([full, full]);
  expect(messages.backlogs.map(({ count }) => count)).toEqual([5, 1]);
  for (const number of [1, 2, 4]) messages.remove("alpina", "erp", number);
  expect(run("cargo", ["alpina"])).toBe("sent");
});

test("at feature level 9 the operations are the service's", () => {
  const stage = new Stage({ featureLevel: 9 }, { overrides: { clientPolicy } });
  const [[result] = []] = stage.execute(request("alpina", 1, [bytesOf({ type: "confirm" })]));
  expect(decodeOutcome(present(result, "a result"))).toMatchObject({ code: OutcomeCode.ServiceFailed });
});
