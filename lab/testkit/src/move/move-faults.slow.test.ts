import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { TESTED_PROTOCOLS, testSeeds } from "../test-scope.ts";
import { RaisedCluster, SECOND } from "./raised-cluster.ts";
import { COLLECTIONS, STORE } from "./subjects.ts";

const SMALL_STORE = { ...STORE, size: 600 };
const RUNS = testSeeds([1]).flatMap((seed) =>
  TESTED_PROTOCOLS.map((protocol, index) => {
    const subject = (seed + index) % 2 === 0 ? COLLECTIONS : STORE;
    return { protocol, subject, seed, title: `${protocol.name}, ${subject.name}, seed ${seed}` };
  }),
);

test.for(ALL_PROTOCOLS)("$name: an idle cluster moves its data, and then writes no slots", (protocol) => {
  const cluster = new RaisedCluster(protocol, SMALL_STORE, 1, {});
  expect(cluster.status(0).move).toBeDefined();
  cluster.awaitMove(cluster.all);
  cluster.world.run(3 * SECOND);
  const { executed } = cluster.status(0);
  cluster.world.run(5 * SECOND);
  expect([cluster.status(0).executed, cluster.world.reports]).toEqual([executed, []]);
});

test.for(RUNS)("the move survives crashes at each of its steps: $title", ({ protocol, subject, seed }) => {
  const cluster = new RaisedCluster(protocol, subject, seed);
  const { simulation, all } = cluster;
  const random = new Random(seed);
  const remaining = (): number =>
    Math.min(...all.map((self) => cluster.status(self).move?.remainingBytes ?? 0));
  const stepBytes = remaining() / 10;
  let crashes = 0;
  for (let before = remaining(); before > 0; before = Math.min(before, remaining())) {
    for (let count = 0; count < 4; count += 1) cluster.write(random);
    cluster.runUntil("a step has run", () => remaining() <= Math.max(0, before - stepBytes));
    before = remaining();
    cluster.world.run(random.below(400));
    const victims = crashes % 2 === 0 ? all : [random.below(all.length)];
    for (const self of victims) cluster.world.host(self).crash(random.below(3));
    for (const self of victims) simulation.restart(self);
    crashes += 1;
  }
  expect(crashes).toBeGreaterThan(2);
  cluster.awaitMove(all);
  cluster.compare();
});

test.for(RUNS)(
  "a replica that is away throughout gets the moved state: $title",
  ({ protocol, subject, seed }) => {
    const cluster = new RaisedCluster(protocol, subject, seed);
    const random = new Random(seed);
    const away = random.below(cluster.all.length);
    cluster.simulation.crash(away);
    for (let count = 0; count < 40; count += 1) cluster.write(random);
    cluster.awaitMove(cluster.all.filter((self) => self !== away));
    cluster.awaitWrites();
    cluster.simulation.restart(away);
    expect(cluster.status(away).move?.remainingBytes).toBeGreaterThan(0);
    cluster.awaitMove(cluster.all);
    expect(cluster.status(away).transfers).toBeGreaterThan(0);
    cluster.compare();
  },
);

test.for(RUNS)("a replica gets a state in the middle of the move: $title", ({ protocol, subject, seed }) => {
  const cluster = new RaisedCluster(protocol, subject, seed);
  const { simulation, all } = cluster;
  const random = new Random(seed);
  const away = all.length - 1;
  const first = present(cluster.status(0).move, "a move").remainingBytes;
  simulation.crash(away);
  cluster.runUntil("a step has run", () => (cluster.status(0).move?.remainingBytes ?? 0) < first / 1.2);
  cluster.restartRunning({ hasClock: false });
  for (let count = 0; count < 40; count += 1) cluster.write(random);
  cluster.awaitWrites();
  simulation.restart(away);
  cluster.runUntil("the state has arrived", () => cluster.status(away).transfers > 0);
  expect(cluster.status(away).move?.movedBytes).toBeGreaterThan(0);
  cluster.restartRunning({ hasClock: true });
  cluster.awaitMove(all);
  cluster.compare();
});
