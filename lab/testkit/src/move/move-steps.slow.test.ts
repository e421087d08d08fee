import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { SESSION_BYTES } from "@destiny/core/wire/clients/client-id";
import { toHex } from "@destiny/core/wire/hex";
import { expect, test } from "vitest";
import { testSeeds } from "../test-scope.ts";
import { keyOf } from "../time/stage.ts";
import { RaisedStage } from "./raised-stage.ts";
import { COLLECTIONS, NEXT_COLLECTIONS, STORE, SUBJECTS, type Subject } from "./subjects.ts";

const RUNS = testSeeds([1]).flatMap((seed) => SUBJECTS.map((subject) => ({ ...subject, seed })));

function drawCommand({ size, length, set, remove, read }: Subject, random: Random): Uint8Array {
  const number = random.below(size);
  const choice = random.below(4);
  if (choice === 0) return remove(number);
  return choice === 1 ? read(number) : set(number, "y".repeat(random.below(Math.min(2 * length, 9_000))));
}

function readAll(cluster: RaisedStage, { size, read }: Subject): string[] {
  const numbers = Array.from({ length: size }, (_, number) => number);
  return cluster.run("reader", ...numbers.filter((number) => number % 7 === 0).map(read));
}

test.for(RUNS)(
  "$name: results stay as at level 9, and a replica that restarts after each step has the same digests (seed $seed)",
  (subject) => {
    const random = new Random(subject.seed);
    const [old, steady, restarting] = [0, 1, 2].map(() => new RaisedStage(subject)) as [
      RaisedStage,
      RaisedStage,
      RaisedStage,
    ];
    const raised = [steady, restarting];
    for (const each of raised) each.raise();
    let steps = 0;
    for (let after = 0; after < 2; after += Number(steady.move === undefined)) {
      for (let count = 0; count < 8; count += 1) {
        const client = `client ${random.below(40)}`;
        const commands = Array.from({ length: 8 }, () => drawCommand(subject, random));
        const expected = old.run(client, ...commands);
        expect(expected.join()).not.toContain("error:");
        for (const each of raised) expect(each.run(client, ...commands)).toEqual(expected);
      }
      steps += Number(steady.move !== undefined);
      for (const each of raised) each.step();
      if (steps === 1) for (const each of raised) each.enterEpoch();
      expect(restarting.stage.checkpoint().root).toBe(steady.stage.checkpoint().root);
      restarting.restart();
    }
    expect(steps).toBeGreaterThan(1);
    expect(readAll(restarting, subject)).toEqual(readAll(old, subject));
  },
);

test("the order in which a replica has loaded its sessions does not reach the digest", () => {
  const session = (number: number): string => keyOf("user") + `${(number * 37) % 101}`.padEnd(SESSION_BYTES);
  const roots = [false, true].map((restarts) => {
    const cluster = new RaisedStage({ ...STORE, size: 1 });
    cluster.raise();
    cluster.step();
    const call = (number: number, length: number): string[] =>
      cluster.run(session(number), STORE.set(0, "x".repeat(length)), STORE.read(0));
    for (let number = 0; number < 100; number += 1) call(number, 0);
    if (restarts) cluster.restart();
    else cluster.stage.checkpoint();
    // Sessions are listed in the order of their arrival, and after a restart in that of their names.
    const { clients } = cluster.stage.state;
    const sessions = clients.groups.recordsOf(keyOf("user"));
    expect(sessions).toHaveLength(100);
    for (const [client] of sessions) clients.assign(client, 0, 1);
    for (let number = 0; number < 100; number += 1) call(number, 15 * number);
    return cluster.stage.checkpoint().root;
  });
  expect(roots[0]).toBe(roots[1]);
});

test("no step runs at level 9, or before a round has ended", () => {
  const cluster = new RaisedStage(STORE);
  cluster.step();
  expect([cluster.move, cluster.stage.state.executor.rounds.hasPacedWork]).toEqual([undefined, false]);
  cluster.raise();
  const before = cluster.move;
  cluster.stage.run(cluster.stage.reading("host 0", 1));
  expect([cluster.move, cluster.stage.state.executor.rounds.hasPacedWork]).toEqual([before, true]);
  cluster.step();
  expect(cluster.move?.remainingBytes).toBeLessThan(present(before, "a move").remainingBytes);
  expect(cluster.stage.state.executor.steps).toBe(1);
});

test.for([COLLECTIONS, STORE])(
  "$name moves at its quota and with a full share, and nobody pays",
  (subject) => {
    const owner = toHex(keyOf("filler"));
    const cluster = new RaisedStage(subject, { shares: { [owner]: 100_000_000 } });
    const status = () => cluster.stage.state.quota.status;
    const usage = (): number => present(status().shares[0], "a share").bytes;
    const [quotaBytes, shareBytes] = [status().bytes, usage()];
    cluster.raise({ quotaBytes, shares: { [owner]: shareBytes } });
    const grow = () => cluster.run("filler", subject.set(0, "x".repeat(subject.length + 500)));
    expect(grow()).toEqual([expect.stringMatching(/would exceed its (quota|share)/)]);

    while (cluster.move !== undefined) {
      cluster.step();
      expect(status().bytes).toBeLessThanOrEqual(quotaBytes);
      expect([usage(), status().refused]).toEqual([shareBytes, 1]);
    }
    expect(grow()).toEqual([expect.stringMatching(/would exceed its (quota|share)/)]);

    const removals = Array.from({ length: subject.size }, (_, number) => subject.remove(number));
    while (removals.length > 0) cluster.run("other", ...removals.splice(0, 100));
    expect(usage()).toBe(0);
    expect(Math.min(status().bytes, status().storage?.data.bytes ?? 0)).toBeGreaterThanOrEqual(0);
  },
);

test("the rows of collections are rewritten only after the move", () => {
  const cluster = new RaisedStage({ ...COLLECTIONS, size: 200 });
  cluster.raise();
  const isPending = () => cluster.stage.state.background()?.isPending();
  expect([cluster.move !== undefined, isPending()]).toEqual([true, false]);
  while (cluster.move !== undefined) cluster.stage.state.quota.sizes.move?.step();
  expect(isPending()).toBe(true);
});

test("a service is upgraded in the middle of the move", () => {
  const cluster = new RaisedStage(COLLECTIONS);
  cluster.raise();
  cluster.run("client", COLLECTIONS.set(3, "x".repeat(5_000)));
  cluster.step();
  NEXT_COLLECTIONS.convert(cluster.stage.options.service);
  cluster.create = NEXT_COLLECTIONS.create;
  cluster.enterEpoch();
  expect(cluster.move).toBeDefined();

  while (cluster.stage.state.executor.rounds.hasPacedWork) cluster.step();
  expect(cluster.move).toBeUndefined();
  expect(cluster.run("client", NEXT_COLLECTIONS.highest())).toEqual(['[500,[["a3",5000],["a0",4000]]]']);
});
