// Registers the suites of `@destiny/check`, which users run too, with Vitest.
import type { AgreementWords, SuiteTest } from "@destiny/check/suites/agreement-stage";
import { agreementTests } from "@destiny/check/suites/agreement-suite";
import { type ViewChangeWords, viewChangeTests } from "@destiny/check/suites/view-change-suite";
import type { AgreementProtocol } from "@destiny/core/agreement/agreement";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import { test } from "vitest";

/** Other protocols and larger clusters crash at one in so many moments of a view change. */
const MOMENT_STRIDE = 8;

/** The tests of an agreement's first view. */
export function agreementSuite(
  protocol: AgreementProtocol,
  words: AgreementWords,
  faultModel: (n: number) => FaultModel,
  sizes: readonly number[],
): void {
  register(agreementTests(protocol, words, faultModel, sizes));
}

/** The tests of an agreement's view changes. */
export function viewChangeSuite(
  protocol: AgreementProtocol,
  words: ViewChangeWords,
  faultModel: (n: number) => FaultModel,
  sizes: readonly number[],
): void {
  // Destiny and DQPBFT are built on these two protocols.
  const isWhole = (n: number): boolean =>
    ["linear-hybster", "pbft"].includes(protocol.name) && n === sizes[0];
  const sample: ViewChangeWords["sample"] = (moments, n) =>
    isWhole(n) ? moments : moments.filter((_, index) => index % MOMENT_STRIDE === 0);
  register(viewChangeTests(protocol, { ...words, sample }, faultModel, sizes));
}

function register(tests: readonly SuiteTest[]): void {
  for (const { name, run } of tests) test(name, run);
}
