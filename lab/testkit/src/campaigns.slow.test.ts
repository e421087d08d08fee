import { playNamed } from "@destiny/check/campaign/play-named";
import type { NamedSubject } from "@destiny/check/campaign/subject";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { argumentsOf, CAMPAIGNS, subjectsOf } from "./campaigns.ts";
import { PRODUCT_PROTOCOLS } from "./test-scope.ts";

/** No other test plays these seeds. */
const SEEDS = [1001, 1002, 1003];

/**
 * The campaigns of the product's protocols, and the first campaign of each other protocol. That of background work
 * is costly, and has a test of its own.
 */
const RUNS = ALL_PROTOCOLS.flatMap((protocol) => {
  const subjects = subjectsOf(protocol)
    .filter(({ background }) => background !== true)
    .slice(0, PRODUCT_PROTOCOLS.includes(protocol) ? undefined : 1);
  return subjects.flatMap((subject) => SEEDS.map((seed) => runOf(subject, seed)));
});

function runOf(subject: NamedSubject, seed: number): [string, NamedSubject, number] {
  return [`${argumentsOf(subject).join(" ")} --replay ${seed}`, subject, seed];
}

test.each(RUNS)("destiny check %s shows no violation", async (_, subject, seed) => {
  expect((await playNamed(subject, seed)).finding).toBeNull();
});

test("a campaign's arguments name all its options", () => {
  expect(CAMPAIGNS.map((words) => words.join(" "))).toEqual(
    expect.arrayContaining([
      "--protocol destiny --replicas 3 --intruder --signers external",
      "--protocol dqsbft --replicas 6 --slow 1",
      "--protocol prime --replicas 4 --changes",
    ]),
  );
});
