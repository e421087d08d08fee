import { present } from "@destiny/core/kernel/invariant";
import { Forward } from "@destiny/core/wire/peers/forward";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { planOf, type Subject } from "../campaign/subject.ts";
import type { Harness } from "../harness/harness.ts";
import type { Decision } from "../plan/decisions.ts";
import { type RunResult, run } from "../run/run.ts";

const SEEDS = [0, 1];

function play(
  name: string,
  n: number,
  faults: readonly Decision[],
  meddle?: (harness: Harness) => void,
): RunResult[] {
  const protocol = present(loadedProtocol(name), "a protocol");
  const subject: Subject = { protocol, n };
  return SEEDS.map((seed) => {
    const plan = planOf(subject, seed);
    const commands = plan.decisions.filter(({ kind }) => kind === "command");
    const watchers = (harness: Harness): [] => {
      meddle?.(harness);
      return [];
    };
    return run({ plan: { ...plan, decisions: [...commands, ...faults] }, protocol, watchers });
  });
}

function lost(replica: number, at: number, kept = false): Decision {
  return { kind: "subsystem-lost", replica, at, downMicros: 100_000, wiped: replica === 1, kept, seed: 1 };
}

const sum = (outcomes: readonly RunResult[], name: string): number =>
  outcomes.reduce((total, { tally }) => total + tally.get(name), 0);

test.each([
  ["single-linear-hybster", 3],
  ["destiny", 3],
])("%s of %i: one after the other loses its subsystem, and all of them vote again", (name, n) => {
  const outcomes = play(name, n, [lost(0, 500_000), lost(1, 600_000), lost(2, 700_000)]);
  expect(outcomes.map(({ finding }) => finding)).toEqual(outcomes.map(() => null));
  expect(sum(outcomes, "re-admissions")).toBeGreaterThan(SEEDS.length);
});

test("a Byzantine host that goes on with the former subsystem too harms nobody", () => {
  const twoIdentities: Decision[] = [
    { kind: "byzantine", replica: 0, behaviour: "equivocator", from: 0, seed: 1 },
    lost(0, 1_000_000, true),
  ];
  const outcomes = play("single-linear-hybster", 3, twoIdentities);
  expect(outcomes.map(({ finding, sighting }) => finding ?? sighting)).toEqual(outcomes.map(() => null));
  const kept = outcomes.reduce((total, { tally }) => total + (tally.faults["former subsystem kept"] ?? 0), 0);
  expect(kept).toBe(SEEDS.length);
});

test("L10: a replica whose requests for readmission are all lost is reported", () => {
  const [outcome] = play("single-linear-hybster", 3, [lost(2, 500_000)], (harness) => {
    harness.interferences.push((_host, effect) =>
      effect.type === "broadcast" && effect.message instanceof Forward ? [] : null,
    );
  });
  expect(outcome?.finding?.oracle).toBe("L10 re-admission");
});
