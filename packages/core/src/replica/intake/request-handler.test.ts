import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { FaultModel } from "../../kernel/fault-model.ts";
import type { Digest } from "../../kernel/ids.ts";
import { KeyValue } from "../../key-value/key-value.ts";
import { defaultParameters } from "../../parameters.ts";
import { RefusalCode, type Reply } from "../../wire/clients/reply.ts";
import { Request } from "../../wire/clients/request.ts";
import { readyFields, readyOf } from "../../wire/members/ready.ts";
import { Forward } from "../../wire/peers/forward.ts";
import { createExecutionState, type ExecutionState } from "../execution/execution-state.ts";
import type { Executor } from "../execution/executor.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";
import { ClientTable } from "../state/clients/client-table.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import { RequestHandler } from "./request-handler.ts";
import { RequestPolicy, type RoutingOrderer } from "./request-policy.ts";
import { Responder } from "./responder.ts";

const SELF = 1;
const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const clientOf = (name: string, defaultCoordinator: number): Digest =>
  `${name.repeat(29)}${String.fromCharCode(0, defaultCoordinator)}${name}`;

function request(client: Digest, timestamp: number, bytes = 1): Request {
  const fields = { client, timestamp, operations: [new Uint8Array(bytes)] };
  const made = Request.create(fields, digestOf, () => new Uint8Array(64));
  made.valid = true;
  return made;
}

/** A request handler of replica 1 among three, with everything else played by the test. */
class Stage {
  readonly clients = new ClientTable(3, 4);
  readonly replies: Reply[] = [];
  readonly forwarded: { to: number; timestamp: number }[] = [];
  readonly expected: { client: Digest; timestamp: number; coordinator: number }[] = [];
  readonly served: { client: Digest; timestamp: number }[] = [];
  readonly reported: number[] = [];
  readonly handler: RequestHandler;
  sole: number | null;
  away: number[] = [];
  admitted = true;
  awaitsReady = true;
  isReadmission = false;
  isMoving = true;
  now = 0;

  constructor(sole: number | null = 0, hasAdmissionControl = false) {
    this.sole = sole;
    const stage = this;
    const { time, workLimiter, users } = createExecutionState({
      self: SELF,
      hash: digestOf,
      service: new KeyValue(),
      replies: "proven",
      faults: FaultModel.hybrid(3),
      parameters: defaultParameters(3),
      clientPolicy: { type: "anyone", clientsMax: 1 },
      isPartitioned: () => false,
      push: () => {},
    });
    const orderer: RoutingOrderer = {
      executed: 0,
      routing: {
        get partitioned() {
          return stage.sole === null;
        },
        coordinatorOf: (_client, assigned) => stage.sole ?? assigned,
        get away() {
          return stage.away;
        },
        expect: ({ client, timestamp }, coordinator) =>
          void this.expected.push({ client, timestamp, coordinator }),
        served: (client, timestamp) => void this.served.push({ client, timestamp }),
        reassign: () => {},
        isMoving: () => this.isMoving,
      },
    };
    const context = {
      self: SELF,
      links: hasAdmissionControl ? { now: () => this.now } : undefined,
      outbox: { push: ({ reply }: { reply: Reply }) => void this.replies.push(reply) },
      port: {
        send: (to: number, message: Forward) =>
          void this.forwarded.push({ to, timestamp: message.request.timestamp }),
        setTimer: () => {},
        report: (peer: number) => void this.reported.push(peer),
      },
      parameters: defaultParameters(3, {
        pipeline: 4,
        intakeBytesMax: hasAdmissionControl ? 2 ** 24 : 4096,
        batchBytes: 1000,
      }),
    } as never;
    const state = {
      time,
      workLimiter,
      users,
      clients: this.clients,
      executor: {
        maySubmit: () => this.admitted,
        isReadmission: () => this.isReadmission,
        wouldAdmit: () => this.awaitsReady,
        isTooFarAhead: () => false,
        admits: () => true,
      } as unknown as Executor,
      epoch: {
        hasEnded: false,
        slotsBefore: 0,
        isReady: (each: Request) => readyOf(each) !== null,
        awaits: () => this.awaitsReady,
      } as unknown as EpochState,
    } as ExecutionState;
    const policy = new RequestPolicy(context, state, { orderer });
    this.handler = new RequestHandler(context, state, {
      orderer,
      policy,
      responder: new Responder(context, state, { orderer, policy }),
      proofs: { proof: () => null } as unknown as ExecutionProofs,
      upcalls: { sendNotice() {} },
    });
  }

  /** As if a request of this client had executed. */
  execute(client: Digest, timestamp: number): void {
    const place = { seq: 1, entry: 0, index: 0, count: 1, path: [], results: [] };
    this.clients.record(client, { timestamp, request: request(client, timestamp).digest, ...place });
    this.handler.forget([{ client, timestamp, reply: null }]);
  }

  batch(): number[] {
    return this.handler.takeBatch().map(({ timestamp }) => timestamp);
  }
}

const alice = clientOf("a", 0);

test("a request for another coordinator is expected of that coordinator, and its client is redirected", () => {
  const stage = new Stage();
  stage.handler.submit(request(alice, 5));
  expect(stage.expected).toEqual([{ client: alice, timestamp: 5, coordinator: 0 }]);
  expect(stage.replies).toMatchObject([{ code: RefusalCode.NotCoordinator, coordinator: 0 }]);
  expect(stage.forwarded).toEqual([]);
  stage.execute(alice, 5);
  expect(stage.served).toEqual([{ client: alice, timestamp: 5 }]);
});

test("a coordinator expects its own client's request only once the client repeats it", () => {
  const stage = new Stage(SELF);
  stage.handler.submit(request(alice, 5));
  expect(stage.expected).toEqual([]);
  stage.handler.submit(request(alice, 5));
  expect(stage.expected).toEqual([{ client: alice, timestamp: 5, coordinator: SELF }]);
});

test("at half time the coordinator gets what waits, and none is blamed for what does not", () => {
  const stage = new Stage();
  stage.handler.submit(request(alice, 7));
  stage.handler.submit(request(alice, 5));
  expect(stage.handler.forward(alice)).toBe(true);
  expect(stage.forwarded).toEqual([
    { to: 0, timestamp: 5 },
    { to: 0, timestamp: 7 },
  ]);
  expect(stage.handler.forward(clientOf("b", 0))).toBe(false);
  stage.admitted = false;
  expect(stage.handler.forward(alice)).toBe(false);
});

test("a new primary takes up what it has kept, each client's requests in order", () => {
  const stage = new Stage();
  stage.handler.submit(request(alice, 7));
  stage.handler.submit(request(alice, 5));
  stage.sole = SELF;
  stage.handler.onMoved();
  expect(stage.batch()).toEqual([5, 7]);
  stage.handler.onMoved();
  expect(stage.batch()).toEqual([]); // Under way: proposed once.
});

test("an old primary hands over what it has not proposed", () => {
  const stage = new Stage(SELF);
  stage.handler.submit(request(alice, 5));
  stage.sole = 2;
  stage.handler.onMoved();
  expect(stage.forwarded).toEqual([{ to: 2, timestamp: 5 }]);
  expect(stage.expected).toEqual([{ client: alice, timestamp: 5, coordinator: 2 }]);
  expect(stage.handler.queuedRequests).toBe(0);
});

test("a request that a view change dropped is proposed again, unless it has executed", () => {
  const stage = new Stage(SELF);
  const requests = [request(alice, 5), request(alice, 6)];
  for (const each of requests) stage.handler.submit(each);
  const batch = stage.handler.takeBatch();
  stage.clients.record(alice, {
    timestamp: 5,
    request: "",
    seq: 1,
    entry: 0,
    index: 0,
    count: 1,
    path: [],
    results: [],
  });
  stage.handler.onDropped(batch);
  expect(stage.batch()).toEqual([6]);
  stage.sole = 0;
  stage.handler.onDropped(requests.map(({ client, timestamp }) => request(client, timestamp)));
  expect(stage.forwarded).toEqual([{ to: 0, timestamp: 6 }]);
});

test("a forwarded request counts only at its coordinator, once, and with its client's signature", () => {
  const stage = new Stage(SELF);
  const forged = request(alice, 1);
  forged.valid = false;
  stage.handler.onForward(2, new Forward(forged));
  expect(stage.reported).toEqual([2]);
  stage.handler.onForward(2, new Forward(request(alice, 5)));
  stage.handler.onForward(0, new Forward(request(alice, 5)));
  stage.execute(clientOf("b", 1), 9);
  stage.handler.onForward(2, new Forward(request(clientOf("b", 1), 9)));
  expect(stage.batch()).toEqual([5]);
  expect(stage.replies).toEqual([]);
  stage.sole = 0;
  stage.handler.onForward(2, new Forward(request(alice, 6)));
  expect(stage.handler.forward(alice)).toBe(true);
  expect(stage.forwarded.map(({ timestamp }) => timestamp)).toEqual([5]);
});

test("a peer may forward so much in one period, a client so much at all", () => {
  const stage = new Stage(SELF);
  for (let i = 1; i <= 9; i += 1) stage.handler.onForward(2, new Forward(request(alice, i)));
  expect(stage.handler.queuedRequests).toBe(4);
  stage.handler.takeBatch();
  stage.handler.renew();
  const large = (name: string): Forward => new Forward(request(clientOf(name, 1), 1, 500));
  for (const name of ["b", "c", "d"]) stage.handler.onForward(2, large(name));
  expect(stage.handler.queuedRequests).toBe(1);
  stage.handler.onForward(0, large("e"));
  stage.handler.renew();
  stage.handler.onForward(2, large("f"));
  expect(stage.handler.queuedRequests).toBe(3);
});

test("H25: a client whose coordinator is away is told so, and who else is; its request is kept", () => {
  const stage = new Stage(null);
  stage.away = [0, 2];
  stage.handler.submit(request(alice, 5));
  expect(stage.replies).toMatchObject([{ code: RefusalCode.NoHome, coordinator: 0, away: [0, 2] }]);
  const ours = clientOf("b", SELF);
  stage.away = [SELF];
  stage.handler.submit(request(ours, 5));
  expect(stage.replies.at(-1)).toMatchObject({ code: RefusalCode.NoHome, coordinator: SELF, away: [SELF] });
  expect(stage.batch()).toEqual([5]);
});

test("an assigned client's requests are expected of its new coordinator", () => {
  const stage = new Stage(null);
  stage.handler.submit(request(alice, 5));
  stage.handler.submit(request(alice, 6));
  stage.clients.assign(alice, 2, 1);
  stage.handler.onAssigned(alice);
  expect(stage.expected.at(-1)).toEqual({ client: alice, timestamp: 6, coordinator: 2 });
});

test("a transferred table settles what executed elsewhere", () => {
  const stage = new Stage();
  stage.handler.submit(request(alice, 5));
  stage.clients.record(alice, {
    timestamp: 6,
    request: "",
    seq: 1,
    entry: 0,
    index: 0,
    count: 1,
    path: [],
    results: [],
  });
  stage.handler.onInstalled();
  expect(stage.served).toEqual([{ client: alice, timestamp: 6 }]);
  expect(stage.handler.forward(alice)).toBe(false);
});

test("a Ready that is no longer awaited does not keep out its host's next request with that timestamp", () => {
  const stage = new Stage(SELF);
  const fields = readyFields(alice, { epoch: 1, serial: 0, change: alice });
  stage.handler.hosts.onReady(Request.create(fields, digestOf, () => new Uint8Array(64)));
  stage.awaitsReady = false;
  expect(stage.batch()).toEqual([]);
  stage.handler.hosts.onReading(request(alice, fields.timestamp));
  expect(stage.batch()).toEqual([fields.timestamp]);
});

test.each(["Ready", "readmission"])(
  "the wait for a %s outlasts other requests of its host, and ends when the request is no longer wanted",
  (kind) => {
    const stage = new Stage();
    stage.isReadmission = kind === "readmission";
    const fields = readyFields(alice, { epoch: 1, serial: 1, change: alice });
    const ready = Object.assign(
      Request.create(fields, digestOf, () => new Uint8Array(64)),
      { valid: true },
    );
    stage.handler.onForward(2, new Forward(stage.isReadmission ? request(alice, 2) : ready));
    const wait = stage.expected.find(({ client }) => client !== alice)?.client ?? "";
    stage.handler.onTaken(alice, 1_000);
    expect(stage.handler.forward(wait)).toBe(true);
    expect(stage.forwarded).toEqual([{ to: 0, timestamp: 2 }]);
    expect(stage.served.map(({ client }) => client)).toEqual([alice]);

    stage.awaitsReady = false;
    stage.handler.onTaken(alice, 1_001);
    expect(stage.served.at(-1)?.client).toBe(wait);
  },
);

function successor(predecessor: number, timestamp: number): Request {
  const fields = { client: alice, timestamp, predecessor, operations: [new Uint8Array(1)] };
  return Object.assign(
    Request.create(fields, digestOf, () => new Uint8Array(64)),
    { valid: true },
  );
}

test("a request is accepted only if its predecessor is held or has executed", () => {
  const stage = new Stage(SELF);
  stage.handler.submit(successor(5, 7));
  stage.handler.onForward(0, new Forward(successor(5, 7)));
  expect(stage.replies).toMatchObject([{ code: RefusalCode.Busy, timestamp: 7 }]);
  expect([stage.batch(), stage.expected]).toEqual([[], []]);
  stage.execute(alice, 5);
  for (const each of [successor(5, 7), successor(7, 8)]) stage.handler.submit(each);
  expect(stage.batch()).toEqual([7, 8]);
});

test("after a skipped request, all requests of its client are proposed again in order", () => {
  const stage = new Stage(SELF);
  const requests = [request(alice, 5), successor(5, 6), successor(6, 7)];
  for (const each of requests) stage.handler.submit(each);
  stage.batch();
  stage.handler.submit(successor(7, 8));
  stage.handler.onDelivered(requests.slice(1, 2));
  expect(stage.batch()).toEqual([5, 6, 7, 8]);
  expect(stage.handler.queuedBytes).toBe(0);
});

test("no coordinator is blamed for a request whose predecessor was evicted from the queue", () => {
  const stage = new Stage();
  for (const each of [request(alice, 5, 2_500), successor(5, 6)]) stage.handler.submit(each);
  stage.handler.submit(request(clientOf("b", 0), 1, 2_500));
  expect(stage.handler.forward(alice)).toBe(false);
});

test("a replica's own request is no predecessor", () => {
  const stage = new Stage(SELF);
  const fields = readyFields(alice, { epoch: 1, serial: 1, change: alice });
  const ready = Request.create(fields, digestOf, () => new Uint8Array(64));
  stage.handler.hosts.onReady(ready);
  stage.handler.submit(successor(ready.timestamp, ready.timestamp + 1));
  expect(stage.replies).toMatchObject([{ code: RefusalCode.Busy }]);
});

test.each([
  [false, [3]],
  [true, []],
])(
  "a request without a credit waits for an execution; if its client is leaving (%s), the next batch is %j",
  (leaves, batch) => {
    const stage = new Stage(null, true);
    const client = clientOf("b", SELF);
    for (const timestamp of [1, 2, 3]) stage.handler.submit(request(client, timestamp, 100_000));
    expect([stage.batch(), stage.batch(), stage.batch()]).toEqual([[1], [2], []]);
    if (leaves) stage.handler.onLeaving({ client, coordinator: 2 });
    stage.execute(client, 1);
    expect(stage.batch()).toEqual(batch);
  },
);

test("the waiting requests of a client that has moved away through another replica take no credits", () => {
  const stage = new Stage(null, true);
  const client = clientOf("b", SELF);
  for (const timestamp of [1, 2, 3, 4]) stage.handler.submit(request(client, timestamp, 100_000));
  expect([stage.batch(), stage.batch(), stage.batch()]).toEqual([[1], [2], []]);
  stage.clients.assign(client, 2, 1);
  stage.handler.onAssigned(client);
  stage.handler.renew();
  stage.handler.submit(request(clientOf("c", SELF), 9, 100_000));
  expect(stage.batch()).toEqual([9]);
});

test.each([
  ["waits to be ordered", true],
  ["was dropped, because its client has too many", false],
])("an assignment that %s is late: %s", (_, isMoving) => {
  const stage = new Stage(null, true);
  const { handler } = stage;
  const { places } = handler.admissionControl.report();
  handler.admissionControl.ask(alice, 100);
  handler.submit(request(alice, 1));
  handler.onLeaving({ client: alice, coordinator: SELF });
  stage.isMoving = isMoving;
  stage.now = 3_000_000;
  handler.renew();
  expect(handler.admissionControl.report().places < places).toBe(isMoving);
});
