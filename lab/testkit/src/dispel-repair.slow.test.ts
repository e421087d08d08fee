import type { ReplicaId } from "@destiny/core/kernel/ids";
import {
  DispelBatch,
  DispelDecided,
  type DispelVote,
  DispelVotes,
  ONE,
  ZERO,
} from "@destiny/protocols/dispel/messages";
import { describe, expect, test } from "vitest";
import { Cluster } from "./cluster.ts";

const SECOND = 1_000_000;
const TICK = SECOND / 5;

/** The votes that arrive in place of one that was sent. */
type Edit = (vote: DispelVote, from: ReplicaId, to: ReplicaId) => readonly DispelVote[];

function start(n: number): Cluster {
  const parameters = { statusPeriod: SECOND, pullDelay: TICK };
  return Cluster.of("dispel", { n, seed: 1, retryMicros: 60 * SECOND, parameters });
}

/** Edits the votes of epoch 1 on their way, in place of any earlier edit. */
function editVotes(cluster: Cluster, edit: Edit): void {
  cluster.world.network.transcribe((parcel) => {
    const { from, to, content } = parcel;
    if (!(content instanceof DispelVotes) || content.epoch !== 1) return parcel;
    const votes = content.votes.flatMap((vote) => edit(vote, from, to));
    return { ...parcel, content: new DispelVotes({ ...content, votes }) };
  });
}

function loseVotes(cluster: Cluster, isLost: (...given: Parameters<Edit>) => boolean): void {
  editVotes(cluster, (vote, from, to) => (isLost(vote, from, to) ? [] : [vote]));
}

function votesIn(message: unknown): readonly DispelVote[] {
  return message instanceof DispelVotes ? message.votes : [];
}

function roundOf(vote: DispelVote): number {
  return "round" in vote ? vote.round : 0;
}

/** Whether this is a support of replica 5 or 6 that would let replica 2, 3 or 4 exclude a batch. */
function isDeciding(vote: DispelVote, from: ReplicaId, to: ReplicaId): boolean {
  return vote.type === "support" && vote.round === 2 && from > 4 && [2, 3, 4].includes(to);
}

/** The running replicas that have executed epoch 1. */
function finished(cluster: Cluster): readonly ReplicaId[] {
  return cluster.replicas.filter((each) => cluster.alive(each) && cluster.executed(each).includes("a"));
}

/** Runs epoch 1 as far as it gets. Only replica 0 hears of the outcome from others. */
function begin(cluster: Cluster): void {
  cluster.drop(({ to, message }) => message instanceof DispelDecided && to !== 0);
  cluster.submit(0, "a");
  cluster.run(3 * SECOND);
}

/** Takes some replicas down for good, restarts others, heals the network, and expects epoch 1 to end. */
function expectEnd(cluster: Cluster, down: readonly ReplicaId[], restarted: readonly ReplicaId[] = []): void {
  for (const replica of [...down, ...restarted]) cluster.crash(replica);
  cluster.release();
  loseVotes(cluster, () => false);
  for (const replica of restarted) cluster.restart(replica);
  cluster.run(10 * SECOND);
  expect(finished(cluster)).toEqual(cluster.others(...down));
}

/** Replica 6 repeats its votes in epoch 1, `times` in each tick. Returns how many messages others get. */
function question(cluster: Cluster, ticks: number, times: number): number {
  const content = new DispelVotes({ epoch: 1, decided: 0, again: true, votes: [] });
  cluster.sent.length = 0;
  for (let count = 0; count < ticks * times; count += 1) {
    cluster.world.network.replay({ from: 6, to: 0, instance: 0, content }, 0);
    cluster.run(TICK / times);
  }
  cluster.run(5 * SECOND);
  return cluster.sent.filter(({ to, message }) => to !== 6 && message instanceof DispelVotes).length;
}

describe("dispel, when at most f running replicas know an outcome", () => {
  test("6.1: a decided replica that restarts gets the votes of another decided one", () => {
    const cluster = start(7);
    // Replicas 2, 3 and 4 give up on the last batch. Replica 2 delivers it before it supports.
    const isLost = (vote: DispelVote, to: ReplicaId): boolean =>
      vote.proposer === 6 && (vote.type === "ready" ? to === 3 || to === 4 : roundOf(vote) > 1);
    loseVotes(cluster, (vote, from, to) => {
      if (vote.proposer === 6 && vote.type === "support") return true;
      return isLost(vote, to) || (vote.proposer === 6 && to === 2 && from !== 6);
    });
    begin(cluster);
    loseVotes(cluster, (vote, from, to) => {
      if (vote.proposer === 6 && vote.type === "support") return to > 1 || from === 3 || from === 4;
      return isLost(vote, to) || (to === 2 && vote.type === "estimate");
    });
    cluster.run(SECOND);
    expect(finished(cluster)).toEqual([0, 1]);
    expectEnd(cluster, [5, 6], [0]);
  });

  test("6.1: a decided replica stops waiting for a coordinator that contradicts and suggests nothing", () => {
    const cluster = start(4);
    // Replica 1 coordinates round 2 on the last batch. Its lie lets replica 0 alone decide in round 1.
    const lie: readonly DispelVote[] = [
      { type: "support", proposer: 3, round: 1, values: ONE },
      { type: "estimate", proposer: 3, round: 2, values: ZERO },
    ];
    editVotes(cluster, (vote, from, to) => {
      if (vote.proposer !== 3) return [vote];
      if (from === 1 && to === 0 && vote.type === "echo") return [vote, ...lie];
      const isLost = vote.type === "ready" ? to === 1 || to === 2 : roundOf(vote) > 1;
      return isLost ? [] : [vote];
    });
    begin(cluster);
    expect(finished(cluster)).toEqual([0]);
    expectEnd(cluster, [1]);
  });

  test("6.1: a replica that was told the outcome gives up on a late batch", () => {
    const cluster = start(7);
    cluster.drop(({ message }) => message instanceof DispelBatch && message.proposer === 6);
    loseVotes(cluster, (vote, from, to) => to === 0 || isDeciding(vote, from, to));
    begin(cluster);
    expect(finished(cluster)).toEqual([0, 1, 5, 6]);
    expectEnd(cluster, [5, 6]);
  });

  test("6.1: a replica that has executed the epoch fetches an excluded batch that a peer supports", () => {
    const cluster = start(7);
    cluster.drop(({ to, message }) => to === 0 && message instanceof DispelBatch && message.proposer === 6);
    // Only replica 4 delivers the last batch.
    const isLate = (vote: DispelVote, to: ReplicaId): boolean =>
      vote.proposer === 6 && vote.type === "ready" && to !== 4;
    loseVotes(cluster, (vote, from, to) => to === 0 || isLate(vote, to) || isDeciding(vote, from, to));
    begin(cluster);
    expect(finished(cluster)).toEqual([0, 1, 5, 6]);
    expectEnd(cluster, [5, 6]);
  });

  test("5.2: nobody stops voting because of an outcome that a peer's restart loses", () => {
    const cluster = start(4);
    loseVotes(cluster, ({ type }, _from, to) => to === 0 || type === "support");
    begin(cluster);
    cluster.world.host(1).disk.stall();
    loseVotes(cluster, (_vote, _from, to) => to === 0 || to === 3);
    cluster.run(SECOND);
    expect(finished(cluster)).toEqual([0, 1, 2]);
    cluster.crash(1);
    cluster.world.host(1).disk.resume();
    cluster.restart(1);
    expectEnd(cluster, [2]);
  });
});

describe("dispel, when a peer asks about an epoch that has ended", () => {
  test("6.1: a few questions get answers only, and a flood adds at most one message for each tick", () => {
    const cluster = start(7);
    begin(cluster);
    expect(question(cluster, 3, 1)).toBe(0);
    const added = question(cluster, 12, 10);
    expect(added).toBeGreaterThan(0);
    expect(added).toBeLessThanOrEqual(12);
  });

  test("6.1: questions add nothing once a quorum is known to have the outcome", () => {
    const cluster = start(7);
    begin(cluster);
    cluster.submit(0, "b");
    cluster.run(SECOND);
    expect(question(cluster, 12, 1)).toBe(0);
  });
});

test("dispel, 8: a repetition holds no vote that the log lacks", () => {
  const cluster = start(4);
  const { disk } = cluster.world.host(0);
  cluster.drop(({ from }) => from === 3);
  cluster.submit(0, "a");
  cluster.run(TICK / 2);
  // The tick that gives up on the last batch also repeats the votes.
  disk.stall();
  cluster.run(2 * SECOND);
  cluster.crash(0);
  const logged = [...disk.records()].flatMap(({ message }) => votesIn(message));
  const sent = cluster.sent.flatMap(({ from, message }) => (from === 0 ? votesIn(message) : []));
  expect(sent).not.toEqual([]);
  for (const vote of sent) expect(logged).toContainEqual(vote);
});

test("dispel, 8: an answer holds no outcome that needs a vote which the log lacks", () => {
  const cluster = start(4);
  const { disk } = cluster.world.host(0);
  cluster.drop(({ to, message }) => to === 0 && !(message instanceof DispelBatch));
  cluster.submit(0, "a");
  cluster.run(TICK / 2);
  expect(finished(cluster)).toEqual([1, 2, 3]);
  cluster.release();
  cluster.drop(({ to, message }) => to === 0 && message instanceof DispelDecided);
  const repeat = (peer: ReplicaId): number => {
    const votes = cluster.sent.flatMap(({ from, to, message }) =>
      from === peer && to === 3 ? votesIn(message) : [],
    );
    const content = new DispelVotes({ epoch: 1, decided: 0, again: true, votes });
    cluster.world.network.replay({ from: peer, to: 0, instance: 0, content }, 0);
    cluster.run(TICK / 10);
    return cluster.sent.filter(({ from, message }) => from === 0 && message instanceof DispelDecided).length;
  };

  // The votes of the second peer make replica 0 vote, and its own votes complete each quorum.
  repeat(1);
  disk.stall();
  expect(repeat(2)).toBe(0);
  disk.resume();
  expect(repeat(2)).toBeGreaterThan(0);
});
