import { present } from "@destiny/core/kernel/invariant";
import { GENESIS_ROSTER } from "@destiny/core/wire/members/roster";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { testSeeds } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { planOf, playPlan, type Subject } from "../campaign/subject.ts";
import type { Harness } from "../harness/harness.ts";
import type { Decision } from "../plan/decisions.ts";
import { type RunResult, run } from "../run/run.ts";

const SEEDS: readonly number[] = [0, 1, 2, 3];
/** After it, two replicas suffice again. */
const AT = 2_500_000;

function play(name: string, n: number, faults: readonly Decision[], seeds = SEEDS): RunResult[] {
  const subject: Subject = { protocol: present(loadedProtocol(name), "a protocol"), n };
  return seeds.map((seed) => {
    const plan = planOf(subject, seed);
    const commands = plan.decisions.filter(({ kind }) => kind === "command");
    return playPlan(subject, { ...plan, decisions: [...commands, ...faults] });
  });
}

const sightings = (outcomes: readonly RunResult[]): (string | undefined)[] =>
  outcomes.map(({ sighting }) => sighting?.oracle);

test("a host that asks two copies of its trusted subsystem is seen at it, and does nothing where none is relied on", () => {
  const twin: Decision[] = [
    { kind: "clone", replica: 0, at: 100_000 },
    { kind: "byzantine", replica: 0, behaviour: "equivocator", from: 0, seed: 1 },
  ];
  const hybrid = play("single-linear-hybster", 3, twin);
  expect(hybrid.map(({ finding }) => finding)).toEqual(hybrid.map(() => null));
  expect(sightings(hybrid)).toContain("S9 trusted counter");
  const byzantine = play("single-pbft", 4, twin, testSeeds([0]));
  expect(byzantine.map(({ finding, sighting }) => finding ?? sighting)).toEqual(byzantine.map(() => null));
});

test("without a copy the same host is refused", () => {
  const liar: Decision = { kind: "byzantine", replica: 0, behaviour: "equivocator", from: 0, seed: 1 };
  const outcomes = play("single-linear-hybster", 3, [liar], testSeeds([0]));
  expect(outcomes.map(({ finding, sighting }) => finding ?? sighting)).toEqual(outcomes.map(() => null));
});

test.each([
  ["single-linear-hybster", 3],
  ["dqpbft", 4],
])("%s of %i: an old disk put back under a replica harms nobody else", (name, n) => {
  const old: Decision = { kind: "rollback", replica: 0, what: "disk", from: 1_000_000, at: AT };
  const outcomes = play(name, n, [old], testSeeds([0]));
  expect(outcomes.map(({ finding, sighting }) => finding ?? sighting)).toEqual(outcomes.map(() => null));
});

test.each([
  ["destiny", 3],
  ["single-pbft", 4],
])(
  "%s of %i: a log that rots unnoticed harms nobody else, and with counters not even what its replica executes",
  (name, n) => {
    const rot: Decision = {
      kind: "rot",
      replica: 0,
      at: AT,
      downMicros: 1_000,
      rate: 0.5,
      pages: false,
      seed: 3,
    };
    const outcomes = play(name, n, [rot]);
    expect(outcomes.map(({ finding }) => finding)).toEqual(outcomes.map(() => null));
    const rotten = outcomes.reduce((sum, { tally }) => sum + (tally.faults["rotten record"] ?? 0), 0);
    expect(rotten).toBeGreaterThan(4);
  },
);

test("only a replica whose log has rotted may have other key tables", () => {
  const protocol = present(loadedProtocol("single-linear-hybster"), "a protocol");
  const rot: Decision = {
    kind: "rot",
    replica: 0,
    at: AT,
    downMicros: 1_000,
    rate: 0,
    pages: false,
    seed: 3,
  };
  const harnesses: Harness[] = [];
  run({
    plan: { ...planOf({ protocol, n: 3 }, 0), decisions: [rot] },
    protocol,
    watchers(harness) {
      harnesses.push(harness);
      return [];
    },
  });
  const { world } = present(harnesses[0], "a harness");
  const admitItself = (replica: number): void => {
    const { own } = present(world.trust.identities?.(replica, world.host(replica).subsystem), "identities");
    world.trust.configure?.(GENESIS_ROSTER.admit(replica, own, 1), replica);
  };
  admitItself(1);
  expect(() => admitItself(0)).not.toThrow();
  expect(() => admitItself(2)).toThrow("the same key tables");
});
