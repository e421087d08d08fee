import { hash } from "node:crypto";
import { expect, test } from "vitest";
import type { Effect, Watermark } from "../effects/effects.ts";
import { FaultModel } from "../kernel/fault-model.ts";
import { type Digest, ROOT } from "../kernel/ids.ts";
import type {
  Batches,
  InstanceStatus,
  Orderer,
  OrdererContext,
  OrdererSuperior,
  OrderingProtocol,
  Routing,
} from "../ordering/orderer.ts";
import { defaultParameters } from "../parameters.ts";
import type { Service } from "../service/interface/service.ts";
import { RefusalCode, type Reply } from "../wire/clients/reply.ts";
import { Request } from "../wire/clients/request.ts";
import type { Anchor } from "../wire/peers/anchor.ts";
import { ExecSig, MessageKind, Pull } from "../wire/peers/messages.ts";
import { CheckpointProof, Status } from "../wire/peers/progress.ts";
import { Replica } from "./replica.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");

const N = 3;
const SELF = 1;
const clientOf = (name: string, defaultCoordinator = SELF): Digest =>
  `${name.repeat(29)}${String.fromCharCode(0, defaultCoordinator)}${name}`;

/** Executes what is submitted at once, and takes a checkpoint at every message of a peer. */
class InstantOrderer implements Orderer {
  readonly routing: Routing;
  mayPropose = true;
  executed = 0;
  instances = 1;
  /** Calls of `stabilise` from within a call of the orderer. */
  nested = 0;
  readonly stabilised: number[] = [];
  readonly #superior: OrdererSuperior;
  #busy = false;

  constructor({ superior }: OrdererContext, soleCoordinator: number | null) {
    this.#superior = superior;
    this.routing = {
      partitioned: soleCoordinator === null,
      coordinatorOf: (_client, assigned) => soleCoordinator ?? assigned,
      away: [],
      expect: () => {},
      served: () => {},
      reassign: () => {},
    };
  }

  propose(batches: Batches): void {
    while (this.mayPropose) {
      const value = batches.next(true);
      if (value === null) return;
      this.executed += 1;
      this.#superior.execute({ seq: this.executed, entry: 0, coordinator: SELF, value });
    }
  }

  receive(): boolean {
    this.#busy = true;
    this.#superior.checkpoint(this.executed, Uint8Array.of(this.executed));
    this.#busy = false;
    return true;
  }

  stabilise(_anchor: Anchor, own: Uint8Array | null): readonly Watermark[] {
    if (this.#busy) this.nested += 1;
    const seq = own?.[0] ?? 0;
    this.stabilised.push(seq);
    return [{ instance: 0, seq }];
  }

  checks(): null {
    return null;
  }

  status(): readonly InstanceStatus[] {
    return Array.from({ length: this.instances }, (_, instance) => ({ instance, ...AT_REST }));
  }

  expire(): void {}
  complete(): boolean {
    return true;
  }
  pursue(): void {}
  start(): void {}
}

const AT_REST = {
  view: 0,
  entered: 0,
  primary: 0,
  active: true,
  probation: 0,
  low: 0,
  decided: 0,
  known: 0,
  viewChanges: 0,
  reinstatements: 0,
  complaints: 0,
  complainers: [],
};

/** A replica with nothing real around it. */
class Stage {
  readonly effects: Effect[] = [];
  readonly replica: Replica;
  orderer!: InstantOrderer;

  constructor(options: { soleCoordinator?: number; clientsMax?: number; pipeline?: number } = {}) {
    const { soleCoordinator = null, clientsMax = 10, pipeline = 4 } = options;
    const ordering: OrderingProtocol = {
      name: "instant",
      messages: {},
      create: (context) => {
        this.orderer = new InstantOrderer(context, soleCoordinator);
        return this.orderer;
      },
    };
    const state = { pageCount: 0, takeDirty: () => [], page: () => new Uint8Array(0), load: () => {} };
    const service: Service = { state, apply: (operation) => operation, query: (question) => question };
    this.replica = new Replica({
      replies: "proven",
      self: SELF,
      faults: FaultModel.hybrid(N),
      ordering,
      parameters: defaultParameters(N, { pipeline }),
      clientPolicy: { type: "anyone", clientsMax },
      service,
      hash: digestOf,
      outbox: { push: (effect) => void this.effects.push(effect) },
    });
  }

  submit(client: Digest, timestamp: number, text = "a", valid = true): Reply | undefined {
    const operations = [Uint8Array.of(0, text.charCodeAt(0))];
    const request = Request.create({ client, timestamp, operations }, digestOf, () => new Uint8Array(64));
    request.valid = valid;
    this.effects.length = 0;
    this.replica.submit(request);
    const reply = this.effects.find((effect) => effect.type === "reply");
    return reply?.type === "reply" ? reply.reply : undefined;
  }
}

const code = (reply: Reply | undefined): RefusalCode | undefined =>
  reply?.type === "refusal" ? reply.code : undefined;

test("a coordinator executes its client's request, and answers a repeat with a plain reply from the table", () => {
  const stage = new Stage();
  const client = clientOf("a");
  expect(stage.submit(client, 1)).toBeUndefined();
  expect(stage.replica.status()).toMatchObject({ executed: 1, commands: 1, clients: 1 });
  expect(stage.submit(client, 1)).toMatchObject({ type: "plain", timestamp: 1, seq: 1, entry: 0 });
  expect(stage.replica.status().commands).toBe(1);
});

test("a client that had large results ordered together gets them all, though fewer are kept to be asked for", () => {
  const stage = new Stage({ pipeline: 8 });
  const client = clientOf("a");
  const results = 6;
  const replies: Reply[] = [];
  for (let timestamp = 1; timestamp <= results; timestamp += 1) {
    const operations = [new Uint8Array(250_000)];
    const request = Request.create({ client, timestamp, operations }, digestOf, () => new Uint8Array(64));
    request.valid = true;
    stage.replica.submit(request);
  }
  for (let round = 0; round < 2; round += 1) {
    for (const effect of stage.effects.splice(0)) {
      if (effect.type === "certify" && effect.claim.type === "execution") {
        const share = Uint8Array.of(1);
        stage.replica.complete(effect.job, { type: "certified", share, certificate: new Uint8Array(0) });
        stage.replica.receive(0, ROOT, new ExecSig({ ...effect.claim, share }));
      }
      if (effect.type !== "combine") continue;
      stage.replica.complete(effect.job, { type: "combined", aggregate: Uint8Array.of(2), culprits: [] });
    }
  }
  for (const effect of stage.effects) if (effect.type === "reply") replies.push(effect.reply);
  expect(replies.map(({ type, timestamp }) => [type, timestamp])).toEqual(
    Array.from({ length: results }, (_, i) => ["proven", i + 1]),
  );
});

test("each refusal of a request names its reason", () => {
  const stage = new Stage();
  const client = clientOf("a");
  expect(code(stage.submit(client, 5, "a", false))).toBe(RefusalCode.BadSignature);
  for (const timestamp of [5, 6, 7, 9, 11]) stage.submit(client, timestamp);
  expect(code(stage.submit(client, 9, "b"))).toBe(RefusalCode.TimestampUsed);
  expect(code(stage.submit(client, 8))).toBe(RefusalCode.Superseded); // It certainly never executed.
  expect(code(stage.submit(client, 5))).toBe(RefusalCode.TimestampUsed); // Executed, and its reply is forgotten.
});

test("a full client table takes new clients, and an evicted client's request does not execute again", () => {
  const stage = new Stage({ clientsMax: 2 });
  for (const [index, name] of ["a", "b", "c"].entries()) stage.submit(clientOf(name), 10 + index);
  expect(stage.replica.status()).toMatchObject({ commands: 3, clients: 2 });
  expect(code(stage.submit(clientOf("a"), 10))).toBe(RefusalCode.Expired);
  stage.submit(clientOf("a"), stage.replica.notices.of(clientOf("a")).latest + 1);
  expect(code(stage.submit(clientOf("a"), 10))).toBe(RefusalCode.Expired);
  expect(code(stage.submit(clientOf("d"), 2 ** 48 - 1))).toBe(RefusalCode.TooFarAhead);
  expect(stage.replica.status()).toMatchObject({ commands: 4, clients: 2 });
});

test("a client with too many waiting requests must wait, and a repeated request does not count twice", () => {
  const stage = new Stage({ pipeline: 2 });
  stage.orderer.mayPropose = false;
  const client = clientOf("a");
  expect(stage.submit(client, 1)).toBeUndefined();
  expect(stage.submit(client, 2)).toBeUndefined();
  expect(stage.submit(client, 2)).toBeUndefined();
  expect(code(stage.submit(client, 3))).toBe(RefusalCode.Busy);
});

test("a client of another replica is told its coordinator", () => {
  const stage = new Stage();
  expect(stage.submit(clientOf("a", 2), 1)).toMatchObject({
    code: RefusalCode.NotCoordinator,
    coordinator: 2,
  });
  expect(stage.replica.status().executed).toBe(0);
  expect(stage.replica.coordinatorOf(clientOf("a", 2))).toBe(2);
});

test("where one replica coordinates all clients, the others redirect clients to it", () => {
  const other = new Stage({ soleCoordinator: 2 });
  expect(other.submit(clientOf("a"), 1)).toMatchObject({ code: RefusalCode.NotCoordinator, coordinator: 2 });
  const sole = new Stage({ soleCoordinator: SELF });
  expect(sole.submit(clientOf("a", 0), 1)).toBeUndefined();
  expect(sole.replica.status().executed).toBe(1);
});

test("a checkpoint proven before it is taken is stable once the orderer is done with it, never inside", () => {
  const run = (root: Digest | null): Stage => {
    const stage = new Stage();
    stage.submit(clientOf("a"), 1);
    if (root !== null) {
      stage.replica.receive(0, ROOT, new CheckpointProof({ seq: 1, root, aggregate: new Uint8Array(48) }));
    }
    stage.effects.length = 0;
    stage.replica.receive(0, 0, new Pull(1, 1, false)); // Any message of an instance.
    return stage;
  };
  const { root } = run(null).replica.status().checkpoint;
  const stage = run(root);
  expect(stage.orderer.stabilised).toEqual([1]);
  expect(stage.orderer.nested).toBe(0);
  const kinds = stage.effects
    .map(({ type }) => type)
    .filter((type) => type === "save-checkpoint" || type === "retire");
  expect(kinds).toEqual(["save-checkpoint", "retire"]);
  expect(stage.replica.status().stable).toBe(1);
});

test("a peer may not ask for more between two statuses than answering it is worth", () => {
  const stage = new Stage();
  for (let i = 0; i < 300; i += 1) stage.replica.receive(2, 0, new Pull(1, 1, true));
  const reports = stage.effects.filter(({ type }) => type === "report");
  expect(reports).toHaveLength(300 - 256);
  stage.effects.length = 0;
  stage.replica.announce(); // Because a link came up: that of the same peer, again and again.
  stage.replica.receive(2, 0, new Pull(1, 1, true));
  stage.replica.expire(ROOT, 1);
  stage.replica.receive(2, 0, new Pull(1, 1, true));
  expect(stage.effects.filter(({ type }) => type === "report")).toHaveLength(1);
});

test("a peer that is behind in many instances may ask for more", () => {
  const stage = new Stage();
  stage.orderer.instances = 61;
  for (let i = 0; i < 2_000; i += 1) stage.replica.receive(2, 0, new Pull(1, 1, true));
  expect(stage.effects.filter(({ type }) => type === "report")).toHaveLength(2_000 - 61 * 32);
});

test("starting says how far we are, and goes on saying so", () => {
  const stage = new Stage();
  stage.replica.start();
  stage.replica.expire(ROOT, 1);
  const statuses = stage.effects.filter(
    (effect) => effect.type === "broadcast" && effect.message.kind === MessageKind.Status,
  );
  expect(statuses).toHaveLength(2);
  expect(stage.effects.filter(({ type }) => type === "set-timer")).toHaveLength(2);
});

test("a peer that lags behind our stable checkpoint is sent its anchor", () => {
  const stage = new Stage();
  stage.submit(clientOf("a"), 1);
  stage.replica.receive(0, 0, new Pull(1, 1, false)); // Any message of an instance.
  const { root } = stage.replica.status().checkpoint;
  const proof = new CheckpointProof({ seq: 1, root: root ?? "", aggregate: new Uint8Array(48) });
  stage.replica.receive(0, ROOT, proof);
  stage.effects.length = 0;
  for (const stable of [0, 1])
    stage.replica.receive(2, ROOT, new Status({ executed: 9, stable, decided: [], views: [] }));
  const [sent, ...more] = stage.effects.filter((effect) => effect.type === "send");
  expect(more).toEqual([]);
  expect(sent?.to).toBe(2);
  expect(sent?.message).toMatchObject({ kind: MessageKind.Anchor, proof, part: Uint8Array.of(1) });
  expect(stage.replica.status().lag).toBe(8);
});

test("lag is unknown while too few peers speak, and stays what it was from one status period to the next", () => {
  const stage = new Stage();
  stage.replica.start();
  const lag = (): number | null => stage.replica.status().lag;
  const say = (peer: number, executed: number): void =>
    stage.replica.receive(peer, ROOT, new Status({ executed, stable: 0, decided: [], views: [] }));
  const nextPeriod = (): void => stage.replica.expire(ROOT, 1);
  expect(lag()).toBeNull();
  say(0, 0);
  expect(lag()).toBe(0);
  say(2, 200);
  nextPeriod();
  expect(lag()).toBe(200);
  nextPeriod();
  expect(lag()).toBeNull();
});

test.each([true, false])(
  "an inquiry names what the replica lacks, and gets a reply only in a session (%s)",
  (inSession) => {
    const stage = new Stage({ soleCoordinator: SELF });
    const client = clientOf("a") + (inSession ? "s".repeat(16) : "");
    const requests = [1, 2, 3].map((timestamp) =>
      Request.create(
        { client, timestamp, operations: [Uint8Array.of(0, 97)] },
        digestOf,
        () => new Uint8Array(64),
      ),
    );
    stage.submit(client, 1);
    stage.orderer.mayPropose = false;
    stage.submit(client, 2);
    stage.replica.inquire({ client, isOverdue: false, requests });
    const [executed, , unknown] = requests.map(({ digest }) => digest);
    expect(stage.effects).toMatchObject([
      ...(inSession ? [{ reply: { type: "plain", timestamp: 1 } }] : []),
      { notice: { lacks: [unknown], passed: inSession ? [] : [executed] } },
    ]);
  },
);
