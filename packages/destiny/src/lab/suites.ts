import assert from "node:assert/strict";
import type { AgreementWords, SuiteTest } from "@destiny/check/suites/agreement-stage";
import { agreementTests } from "@destiny/check/suites/agreement-suite";
import { type ViewChangeWords, viewChangeTests } from "@destiny/check/suites/view-change-suite";
import type { AgreementProtocol } from "@destiny/core/agreement/agreement";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import type { AgreementDefinition, ProtocolDefinition } from "@destiny/core/own/definition";
import {
  agreementOf,
  faultsOfDefinition,
  isProtocolDefinition,
} from "@destiny/protocols/own/define-protocol";
import { registerMessages } from "@destiny/protocols/own/register";
import { type CheckOptions, check } from "./check.ts";
import { seedsOf } from "./seeds.ts";
import { simulate } from "./simulate.ts";
import { fewestOf, subjectOf } from "./subject.ts";

export type { AgreementWords, SuiteTest, ViewChangeWords };

/**
 * The sizes of the clusters in which each test runs; the smallest of which one replica may fail, if absent.
 */
export interface Sizes {
  readonly sizes?: readonly number[];
}

const SECOND = 1_000_000;
/** Both suites take the names of both, so that one object can describe a protocol. */
const WORD_NAMES: OptionNames<AgreementWords | ViewChangeWords | Sizes> = {
  proposal: true,
  vote: true,
  certificate: true,
  claims: true,
  lists: true,
  unordered: true,
  share: true,
  votes: true,
  decisions: true,
  newView: true,
  preparedMicros: true,
  sample: true,
  sizes: true,
};

/**
 * The tests of the first view that every built-in agreement passes: decisions, the window, forged messages,
 * losses and restarts. Give them to any runner:
 * `for (const { name, run } of agreementSuite(protocol, words)) test(name, run)`.
 */
export function agreementSuite(
  definition: AgreementDefinition,
  words: AgreementWords & Sizes,
): readonly SuiteTest[] {
  const { protocol, faults, sizes } = stageOf(definition, words);
  demandKinds(protocol, { proposal: [words.proposal], vote: [words.vote], certificate: [words.certificate] });
  return agreementTests(protocol, words, faults, sizes);
}

/** The tests of view changes that every built-in agreement passes. */
export function viewChangeSuite(
  definition: AgreementDefinition,
  words: ViewChangeWords & Sizes,
): readonly SuiteTest[] {
  const { protocol, faults, sizes } = stageOf(definition, words);
  const { proposal, votes, decisions, newView } = words;
  demandKinds(protocol, { proposal: [proposal], votes, decisions, newView: [newView] });
  return viewChangeTests(protocol, words, faults, sizes);
}

/**
 * Tests of whole clusters, for any protocol: progress, determinism, the crash of replica 0, and one test for
 * each seed of the checker.
 */
export function protocolSuite(
  definition: ProtocolDefinition | string,
  options: CheckOptions = {},
): readonly SuiteTest[] {
  const seeds = seedsOf(options);
  const { seeds: _seeds, ...cluster } = options;
  const { protocol, n } = subjectOf(definition, cluster);
  const light = { ...cluster, wan: "uniform:20", clients: 2 * n, batch: 1, seconds: 2 };
  const test = (says: string, run: () => void): SuiteTest => ({
    name: `${protocol.name}, n = ${n}: ${says}`,
    run,
  });
  const works = ({ executed, violations }: ReturnType<typeof simulate>): void => {
    assert.deepEqual(violations, []);
    assert.ok(executed > 0, "no command was answered");
  };
  const checked = Array.from({ length: seeds.last - seeds.first + 1 }, (_, index) => seeds.first + index);
  return [
    test("commands execute in one order at all replicas", () => works(simulate(definition, light))),
    test("one seed gives one trace", () =>
      assert.equal(simulate(definition, light).traceHash, simulate(definition, light).traceHash)),
    test("commands execute although replica 0 is down", () =>
      works(
        simulate(definition, {
          ...light,
          wan: "uniform:200",
          seconds: 60,
          events: [{ type: "crash", at: SECOND / 10, replicas: [0] }],
        }),
      )),
    ...checked.map((seed) =>
      test(`the checker's seed ${seed} shows no violation`, () => {
        const { shrunk } = check(definition, { ...cluster, seeds: { first: seed, last: seed } });
        if (shrunk !== null) assert.fail(shrunk);
      }),
    ),
  ];
}

function stageOf(
  definition: AgreementDefinition,
  words: Sizes,
): { protocol: AgreementProtocol; faults: (n: number) => FaultModel; sizes: readonly number[] } {
  if (!isProtocolDefinition(definition) || definition.agreement === undefined)
    throw new ConfigurationError(
      "this suite takes what defineProtocol returns for an agreement: use protocolSuite for a whole protocol",
    );
  checkOptionNames(words, WORD_NAMES);
  const faults = faultsOfDefinition(definition);
  registerMessages(definition.agreement.messages);
  return { protocol: agreementOf(definition), faults, sizes: words.sizes ?? [fewestOf(faults)] };
}

/** A test that drops messages of a kind that is never sent would pass without testing anything. */
function demandKinds(
  { name, messages }: AgreementProtocol,
  words: Readonly<Record<string, readonly number[]>>,
): void {
  for (const [word, kinds] of Object.entries(words)) {
    if (Array.isArray(kinds) && kinds.every((kind) => messages[kind] !== undefined)) continue;
    throw new ConfigurationError(`"${word}" must name messages of ${name} by their numbers, and is ${kinds}`);
  }
}
