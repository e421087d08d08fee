import { hash } from "node:crypto";
import {
  type Agreement,
  type AgreementContext,
  type AgreementProtocol,
  FIRST_STANDING,
  GENESIS_MEMBERS,
  type Standing,
  Verdict,
} from "@destiny/core/agreement/agreement";
import { nextTurn } from "@destiny/core/agreement/leaders";
import type { Effect } from "@destiny/core/effects/effects";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { COMPOSITION, type Orderer } from "@destiny/core/ordering/orderer";
import { defaultParameters } from "@destiny/core/parameters";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch, noop, requestsOf } from "@destiny/core/wire/peers/batch";
import { MessageKind, Proposal } from "@destiny/core/wire/peers/messages";
import { Status } from "@destiny/core/wire/peers/progress";
import { Complaint } from "@destiny/core/wire/peers/suspicion";
import type { Value } from "@destiny/core/wire/value";
import { expect, test } from "vitest";
import { mirbft } from "./mirbft.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
/** A checkpoint every 4 slots, and turns of 16. */
const parameters = defaultParameters(4, { orderWindow: 32, checkpointPeriod: 4, suspicionDelay: 8000 });
const TURN = 16;
const NOOP = noop(digestOf);

/** An instance that does what the test says. */
class ScriptedAgreement {
  view = 0;
  active = true;
  decided = 0;
  known = 0;
  low = 0;
  proposed = 0;
  standing: Standing = { ...FIRST_STANDING, leaders: [0, 1, 2, 3] };
  reconsidered = 0;
  readonly context: AgreementContext;

  constructor(context: AgreementContext) {
    this.context = context;
  }

  get mayPropose(): boolean {
    return this.active && this.nextSlot <= this.low + 24;
  }

  get nextSlot(): number {
    return nextTurn(this.standing.leaders ?? [], 0, this.proposed);
  }

  propose(value: Value): number {
    const seq = this.nextSlot;
    this.proposed = seq;
    this.see(seq, value);
    return seq;
  }

  /** A proposal is accepted into the log. */
  see(seq: number, value: Value): void {
    this.known = Math.max(this.known, seq);
    this.context.superior.proposed(this.proposal(seq, value));
  }

  proposal(seq: number, value: Value): Proposal {
    const nothing = new Uint8Array(0);
    const fields = { certificate: nothing, share: nothing, evidence: [], extension: 0 };
    return new Proposal({
      kind: MessageKind.PrePrepare,
      view: this.view,
      seq,
      digest: value.digest,
      ...fields,
      value,
    });
  }

  commit(value: Value): void {
    this.decided += 1;
    this.known = Math.max(this.known, this.decided);
    this.context.superior.committed(this.decided, value);
  }

  enter(view: number, leaders: readonly ReplicaId[]): void {
    const standing = { view, maximum: this.decided, count: 1, extension: 0, leaders };
    Object.assign(this, { view, active: true, standing, proposed: this.decided, known: this.decided });
    this.context.superior.entered(standing);
  }

  suspect(view: number): void {
    if (view <= this.view) return;
    Object.assign(this, { view, active: false });
    this.context.superior.left();
  }

  reconsider(): void {
    this.reconsidered += 1;
  }

  pursue(): void {}
  receive(): void {}
}

/** Replica 0 of four, with instance, replica and time played by the test. */
class Stage {
  readonly orderer: Orderer;
  agreement!: ScriptedAgreement;
  readonly effects: Effect[] = [];
  readonly executed: number[] = [];
  readonly checkpoints: number[] = [];
  readonly dropped: number[] = [];
  readonly complaints: number[] = [];
  readonly silent = new Set<ReplicaId>();
  moved = 0;
  timing = false;

  constructor() {
    const protocol: AgreementProtocol = {
      name: "scripted",
      messages: {},
      create: (context) => {
        this.agreement = new ScriptedAgreement(context);
        return this.agreement as unknown as Agreement;
      },
      checks: () => [],
    };
    this.orderer = mirbft(protocol).create({
      self: 0,
      faults: FaultModel.byzantine(4),
      outbox: { push: (effect) => void this.effects.push(effect) },
      hash: digestOf,
      parameters,
      members: GENESIS_MEMBERS,
      silent: this.silent,
      unheard: new Set(),
      superior: {
        execute: ({ seq }) => void this.executed.push(seq),
        assign: () => {},
        wants: () => false,
        isCheckpointDue: () => false,
        checkpoint: (seq) => void this.checkpoints.push(seq),
        outrun: () => {},
        behind: false,
        forward: () => true,
        dropped: (value) => {
          for (const { timestamp } of requestsOf(value, digestOf)) this.dropped.push(timestamp);
        },
        moved: () => {
          this.moved += 1;
        },
      },
    });
  }

  /** What the layer above says about a fresh proposal. */
  judge(seq: number, value: Value): Verdict {
    return this.agreement.context.superior.judge(this.agreement.proposal(seq, value));
  }

  suspected(replica: ReplicaId): boolean {
    return present(this.agreement.context.leadership, "the instance must have several leaders").doubts(
      replica,
    );
  }

  /**
   * Gives it its turn, with these batches waiting; `waiting` says that there are more, which are not ready.
   */
  propose(values: Value[] = [], waiting = false): void {
    this.orderer.propose({ waiting, next: () => values.shift() ?? null });
  }

  /** Slots up to this one are decided. */
  decide(last: number): void {
    while (this.agreement.decided < last) this.agreement.commit(NOOP);
    this.settle();
  }

  /** Has the orderer act on what the instance has told it. */
  settle(): void {
    this.orderer.receive(1, 0, { kind: MessageKind.PbftCommit });
    this.#perform();
  }

  pass(ticks: number): void {
    for (let i = 0; i < ticks; i += 1) {
      this.#perform();
      if (!this.timing) return;
      this.timing = false;
      this.orderer.expire(COMPOSITION, 1);
    }
    this.#perform();
  }

  #perform(): void {
    for (let effect = this.effects.shift(); effect !== undefined; effect = this.effects.shift()) {
      if (effect.type === "set-timer" && effect.instance === COMPOSITION) this.timing = true;
      if (effect.type === "broadcast" && effect.message instanceof Complaint)
        this.complaints.push(effect.message.view);
      if (effect.type !== "certify") continue;
      const bytes = new Uint8Array(1);
      this.orderer.complete(effect.job, { type: "certified", share: bytes, certificate: bytes });
    }
  }
}

/** A command of a client that belongs to this replica at first. */
function requestOf(home: ReplicaId, timestamp = 1): Request {
  const client = `${"c".repeat(29)}${String.fromCharCode(0, home)}c`;
  const fields = { client, timestamp, operations: [new Uint8Array(1)] };
  const made = Request.create(fields, digestOf, () => new Uint8Array(64));
  made.valid = true;
  return made;
}

const batch = (...requests: Request[]): Value => encodeBatch(requests, digestOf);

test("4: an idle leader fills its slots that precede other leaders' proposals", () => {
  const stage = new Stage();
  stage.propose();
  expect(stage.agreement.proposed).toBe(0);
  stage.agreement.see(6, batch(requestOf(1)));
  stage.propose();
  expect(stage.agreement.proposed).toBe(5);
});

test("4: the last of these slots is left to commands that wait for their batch", () => {
  const stage = new Stage();
  stage.agreement.see(6, batch(requestOf(1)));
  stage.propose([], true);
  expect(stage.agreement.proposed).toBe(1);
  stage.propose([batch(requestOf(0))], true);
  expect(stage.agreement.proposed).toBe(5);
});

test("4: in the last round of a turn all slots are filled: somebody may have none left in it", () => {
  const stage = new Stage();
  stage.agreement.standing = { ...FIRST_STANDING, leaders: [1, 2, 3, 0] };
  stage.agreement.see(TURN - 4, NOOP);
  stage.propose();
  expect(stage.agreement.proposed).toBe(12);
  stage.agreement.see(TURN - 3, NOOP);
  stage.propose();
  expect(stage.agreement.proposed).toBe(16);
});

test("3: no leader proposes in a turn before the previous turn has executed", () => {
  const stage = new Stage();
  const values = Array.from({ length: 6 }, (_, i) => batch(requestOf(0, i + 1)));
  stage.propose(values);
  expect(stage.agreement.proposed).toBe(13);
  stage.decide(TURN - 1);
  stage.propose(values);
  expect(stage.agreement.proposed).toBe(13);
  stage.decide(TURN);
  expect([stage.moved, stage.agreement.reconsidered]).toEqual([1, 1]);
  stage.propose(values);
  expect(stage.agreement.proposed).toBe(21);
});

test("3: a proposal for the next turn waits until this one is executed", () => {
  const stage = new Stage();
  const next = batch(requestOf(0));
  expect(stage.judge(TURN + 4, next)).toBe(Verdict.Hold);
  stage.decide(TURN);
  expect(stage.judge(TURN + 4, next)).toBe(Verdict.Fault);
  expect(stage.judge(TURN + 2, next)).toBe(Verdict.Accept);
});

test("3: commands of another leader's clients are refused, and end the epoch", () => {
  const stage = new Stage();
  expect(stage.judge(2, batch(requestOf(1)))).toBe(Verdict.Accept);
  expect(stage.judge(2, batch(requestOf(1), requestOf(2)))).toBe(Verdict.Fault);
  stage.pass(1);
  expect(stage.complaints).toEqual([0]);
});

test("3: when a turn ends, clients belong to the next leader", () => {
  const stage = new Stage();
  const { client } = requestOf(2);
  expect(stage.orderer.routing.coordinatorOf(client, 0)).toBe(2);
  stage.decide(TURN);
  expect(stage.orderer.routing.coordinatorOf(client, 0)).toBe(3);
});

test("5: if a leader leaves its slot empty, the others end the epoch and suspect that leader", () => {
  const stage = new Stage();
  stage.agreement.see(3, NOOP);
  stage.agreement.commit(NOOP);
  stage.settle();
  stage.pass(12);
  expect(stage.complaints).toContain(0);
  stage.agreement.suspect(1);
  stage.settle();
  expect([1, 2, 3].map((replica) => stage.suspected(replica))).toEqual([true, false, false]);
});

test("5: a leader that leaves the last slot of a turn empty ends the epoch too", () => {
  const stage = new Stage();
  stage.decide(TURN - 1);
  stage.pass(12);
  expect(stage.complaints).toContain(0);
  stage.agreement.suspect(1);
  stage.settle();
  expect([1, 2, 3].map((replica) => stage.suspected(replica))).toEqual([false, false, true]);
});

test("5: an owner that does not propose a command is doubted, unless it waits for another leader", () => {
  const { client } = requestOf(1);
  for (const decided of [1, TURN - 1]) {
    const stage = new Stage();
    stage.decide(decided);
    stage.orderer.routing.expect(requestOf(1), 1);
    stage.pass(12);
    expect(stage.complaints).toContain(0);
    expect(stage.orderer.routing.coordinatorOf(client, 0)).toBe(1);
    stage.agreement.suspect(1);
    stage.settle();
    expect(stage.suspected(1)).toBe(decided === 1);
  }
});

test("5: a leader with two proposals for one slot ends the epoch, and is suspected", () => {
  const stage = new Stage();
  const first = stage.agreement.proposal(2, NOOP);
  const second = stage.agreement.proposal(2, batch(requestOf(1)));
  stage.agreement.context.superior.contradicted(first, second);
  stage.pass(1);
  expect(stage.complaints).toEqual([0]);
  stage.agreement.suspect(1);
  stage.settle();
  expect(stage.suspected(1)).toBe(true);
});

test("5: own proposals above the new epoch's first slots are proposed again", () => {
  const stage = new Stage();
  stage.propose([batch(requestOf(0, 1)), batch(requestOf(0, 2))]);
  stage.decide(1);
  expect(stage.dropped).toEqual([1]);
  stage.agreement.suspect(1);
  stage.agreement.enter(1, [0, 1, 2]);
  stage.settle();
  expect(stage.dropped).toEqual([1, 2]);
});

test("5: a replica that is well again leads in the next epoch, which begins at a turn's end", () => {
  const stage = new Stage();
  stage.agreement.suspect(1);
  stage.agreement.enter(1, [0, 1, 2]);
  stage.settle();
  const isCalledBack = (turn: number): boolean => {
    const status = new Status({ executed: 0, stable: 0, decided: [stage.agreement.decided], views: [1] });
    stage.orderer.pursue(3, status);
    stage.decide(turn * TURN);
    stage.pass(2);
    return stage.complaints.includes(1);
  };
  // It was missing when the epoch began: it is doubted for two turns.
  expect(isCalledBack(1)).toBe(false);
  stage.silent.add(3);
  expect(isCalledBack(2)).toBe(false);
  stage.silent.delete(3);
  stage.silent.add(2); // The next primary.
  expect(isCalledBack(3)).toBe(false);
  stage.silent.delete(2);
  expect(isCalledBack(4)).toBe(true);
});

test("7: checkpoints are taken at regular distances", () => {
  const stage = new Stage();
  stage.decide(9);
  expect(stage.checkpoints).toEqual([4, 8]);
});
