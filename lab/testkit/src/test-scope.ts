/**
 * Which protocols and cases the slow tests cover. A normal run covers `destiny`, `dqpbft`, one other protocol
 * and a sample of similar cases. `DESTINY_TEST_SAMPLE`, a whole number, chooses that protocol and the sample.
 * Vitest's configuration derives the number from the commit. `npm run test:all` covers everything.
 */
import { CATALOGUE, type Protocol } from "@destiny/core/catalogue";

const ALWAYS_TESTED = ["destiny", "dqpbft"];

/** True under `npm run test:all`. */
export const IS_FULL_RUN: boolean = process.env["DESTINY_FULL_TESTS"] !== undefined;

/** The protocols that a normal run covers with this sample, in the order of the catalogue. */
export function protocolsOfSample(sample: number): Protocol[] {
  const others = CATALOGUE.filter(({ name }) => !ALWAYS_TESTED.includes(name));
  const chosen = others[sample % others.length];
  return CATALOGUE.filter((protocol) => ALWAYS_TESTED.includes(protocol.name) || protocol === chosen);
}

const SAMPLE = Number(process.env["DESTINY_TEST_SAMPLE"] ?? 0);
if (!(Number.isSafeInteger(SAMPLE) && SAMPLE >= 0))
  throw new Error("DESTINY_TEST_SAMPLE must be a whole number");

/** The protocols that the slow tests cover in this run. */
export const TESTED_PROTOCOLS: readonly Protocol[] = IS_FULL_RUN ? CATALOGUE : protocolsOfSample(SAMPLE);

/** The protocols that the slowest tests cover in this run: those of every run, or all in a full run. */
export const MAIN_PROTOCOLS: readonly Protocol[] = CATALOGUE.filter(
  ({ name }) => IS_FULL_RUN || isAlwaysTested(name),
);

/** Whether the slow tests cover the protocol with this name in this run. */
export function isTested(name: string): boolean {
  return TESTED_PROTOCOLS.some((protocol) => protocol.name === name);
}

/** Whether every run covers the protocol with this name. */
export function isAlwaysTested(name: string): boolean {
  return ALWAYS_TESTED.includes(name);
}

/**
 * Every `stride`-th of these similar cases, from a start that follows from the sample. A full run takes all
 * cases.
 */
export function sampleOf<T>(cases: readonly T[], stride: number): readonly T[] {
  if (IS_FULL_RUN) return cases;
  const start = SAMPLE % Math.min(stride, cases.length);
  return cases.filter((_, index) => index % stride === start);
}

/** Whether a slow test runs: in one sample of three, which depends on `turn`, and in every full run. */
export function isSampled(turn: 0 | 1 | 2): boolean {
  return sampleOf([0, 1, 2], 3).includes(turn);
}
