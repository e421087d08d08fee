import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { describe, expect, test } from "vitest";
import { BinaryConsensus } from "./binary-consensus.ts";
import { BOTH, ONE, type RoundVote, type Values, ZERO } from "./messages.ts";
import { RoundVotes } from "./round-votes.ts";

type Ballot = Omit<RoundVote, "proposer">;

/** Four replicas, of which those named are correct; the others say what the test has them say. */
class Group {
  readonly members: readonly BinaryConsensus[];
  readonly said: { readonly from: ReplicaId; readonly vote: Ballot }[] = [];
  /** What members have told as their decision. */
  readonly decided: Values[] = [];
  readonly #correct: readonly ReplicaId[];
  #next = 0;

  constructor(correct: readonly ReplicaId[]) {
    this.#correct = correct;
    this.members = Array.from(
      { length: 4 },
      (_, self) =>
        new BinaryConsensus({
          self,
          faults: FaultModel.byzantine(4),
          proposer: 2,
          votes: new RoundVotes(FaultModel.byzantine(4)),
          coordinator: 0,
          vote: (vote) => void this.said.push({ from: self, vote }),
          decided: (value) => void this.decided.push(value),
        }),
    );
  }

  /** Delivers everything said so far and what follows from it; `order` picks the next one. */
  run(order: (waiting: number) => number = () => 0): void {
    const queue: { to: ReplicaId; from: ReplicaId; vote: Ballot }[] = [];
    for (let ticks = 0; ticks < 40; ticks += 1) {
      for (;;) {
        for (; this.#next < this.said.length; this.#next += 1) {
          const { from, vote } = this.said[this.#next] as (typeof this.said)[number];
          if (!this.#correct.includes(from)) continue;
          for (const to of this.#correct) if (to !== from) queue.push({ to, from, vote });
        }
        const [message] = queue.splice(order(queue.length), 1);
        if (message === undefined) break;
        this.members[message.to]?.onVote(message.from, message.vote);
      }
      for (const member of this.#correct) this.members[member]?.tick();
    }
  }

  get decisions(): readonly (Values | 0)[] {
    return this.#correct.map((member) => this.members[member]?.decision ?? 0);
  }
}

function start(inputs: readonly Values[]): Group {
  const group = new Group(inputs.map((_, member) => member));
  for (const [member, input] of inputs.entries()) {
    if (input === ONE) group.members[member]?.onDelivered();
    else group.members[member]?.giveUp();
  }
  return group;
}

describe("binary consensus", () => {
  test("5: where all have the batch, one vote of each decides", () => {
    const group = start([ONE, ONE, ONE, ONE]);
    group.run();
    expect(group.decisions).toEqual([ONE, ONE, ONE, ONE]);
    expect(group.decided).toEqual([ONE, ONE, ONE, ONE]);
    expect(group.said.map(({ vote }) => vote)).toEqual(
      Array.from({ length: 4 }, () => ({ type: "support", round: 1, values: ONE })),
    );
  });

  test("a batch that no replica has is left out, also while a faulty replica is silent", () => {
    const group = start([ZERO, ZERO, ZERO]);
    group.run();
    expect(group.decisions).toEqual([ZERO, ZERO, ZERO]);
  });

  test("9: a faulty replica's support for a value that nobody proposed stops no round", () => {
    const group = start([ONE, ONE, ONE]);
    for (const member of [0, 1, 2]) {
      group.members[member]?.onVote(3, { type: "support", round: 1, values: ZERO });
    }
    group.run();
    expect(group.decisions).toEqual([ONE, ONE, ONE]);
    expect(Math.max(...group.said.map(({ vote }) => vote.round))).toBe(1);
  });

  test("5: a suggestion of the coordinator is followed where both values are valid", () => {
    const group = new Group([1]);
    const [member] = group.members.slice(1);
    member?.giveUp();
    member?.onVote(3, { type: "estimate", round: 1, values: ONE });
    for (const from of [2, 3]) member?.onVote(from, { type: "estimate", round: 1, values: ZERO });
    member?.onDelivered();
    expect(group.said.some(({ vote }) => vote.type === "support")).toBe(false);
    member?.onVote(0, { type: "suggestion", round: 1, values: ZERO });
    expect(group.said.at(-1)?.vote).toEqual({ type: "support", round: 1, values: ZERO });
  });

  test("after a restart, a replica keeps to its own support in a round that is far ahead", () => {
    const group = new Group([1]);
    const [, member] = group.members;
    member?.onVote(1, { type: "support", round: 20, values: ZERO });
    member?.giveUp();
    for (let round = 1; round <= 21; round += 1) {
      for (const from of [0, 2, 3]) {
        for (const values of [ZERO, ONE] as const) member?.onVote(from, { type: "estimate", round, values });
        member?.onVote(from, { type: "suggestion", round, values: ONE });
        member?.onVote(from, { type: "support", round, values: BOTH });
      }
    }
    const supported = group.said.flatMap(({ vote }) => (vote.type === "support" ? vote.round : []));
    expect(supported.slice(-3)).toEqual([18, 19, 21]);
  });

  test("10 (S2, L1): whatever the inputs, the order of messages and one faulty replica, all decide the same", () => {
    let state = 7;
    const random = (below: number): number => {
      state = (state * 48_271) % 2_147_483_647;
      return below === 0 ? 0 : state % below;
    };
    for (let run = 0; run < 400; run += 1) {
      const inputs = [0, 1, 2].map(() => (random(2) === 0 ? ZERO : ONE));
      const group = start(inputs);
      for (const member of [0, 1, 2]) {
        for (let lies = random(6); lies > 0; lies -= 1) {
          const values = ([ZERO, ONE, BOTH] as const)[random(3)] as Values;
          const round = 1 + random(3);
          const type = (["estimate", "suggestion", "support"] as const)[random(3)] as Ballot["type"];
          group.members[member]?.onVote(3, {
            type,
            round,
            values: type === "support" ? values : values === BOTH ? ONE : values,
          });
        }
      }
      // Delivered to one correct replica is delivered to all, sooner or later.
      if (inputs.includes(ONE)) for (const member of [0, 1, 2]) group.members[member]?.onDelivered();
      group.run(random);
      const [first] = group.decisions;
      expect(first).not.toBe(0);
      expect(group.decisions).toEqual([first, first, first]);
      if (!inputs.includes(ONE)) expect(first).toBe(ZERO);
    }
  });
});
