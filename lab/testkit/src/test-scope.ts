/**
 * Which seeds and protocols the tests of simulations cover. CI sets no variable, so a commit runs the same
 * tests on every machine. The soak sets `DESTINY_TEST_SEED` and `DESTINY_TEST_PROTOCOL`.
 */
import type { Protocol } from "@destiny/core/catalogue";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";

/** The seeds and protocols of one run. */
export interface TestScope {
  /** The first of the new seeds, or undefined if tests take their fixed seeds. */
  readonly firstSeed: number | undefined;
  readonly protocols: readonly Protocol[];
}

/** The protocols that are meant for production. The others exist for comparison. */
export const PRODUCT_PROTOCOLS: readonly Protocol[] = ALL_PROTOCOLS.filter(({ name }) =>
  ["destiny", "dqpbft"].includes(name),
);

/** The scope that these environment variables ask for. Throws if a value is invalid. */
export function scopeOf(env: NodeJS.ProcessEnv): TestScope {
  const { DESTINY_TEST_SEED: seed, DESTINY_TEST_PROTOCOL: name } = env;
  if (seed !== undefined && !/^\d{1,15}$/.test(seed))
    throw new Error(`DESTINY_TEST_SEED must be a whole number, not "${seed}"`);
  const named = name === undefined ? undefined : loadedProtocol(name);
  if (name !== undefined && named === undefined)
    throw new Error(`DESTINY_TEST_PROTOCOL must name a protocol of the catalogue, not "${name}"`);
  return {
    firstSeed: seed === undefined ? undefined : Number(seed),
    protocols: named === undefined ? PRODUCT_PROTOCOLS : [named],
  };
}

/** These variables without those of the soak, for a process that must run what CI runs. */
export function withScopeOfCi(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const { DESTINY_TEST_SEED: _, DESTINY_TEST_PROTOCOL: __, ...others } = env;
  return others;
}

const SCOPE = scopeOf(process.env);

/** The protocols that costly simulations cover in this run. */
export const TESTED_PROTOCOLS: readonly Protocol[] = SCOPE.protocols;

/** Whether costly simulations cover the protocol with this name in this run. */
export function isTested(name: string): boolean {
  return TESTED_PROTOCOLS.some((protocol) => protocol.name === name);
}

/** These seeds in CI, and as many new ones in the soak. The test must hold for every seed. */
export function testSeeds(fixed: readonly number[], { firstSeed }: TestScope = SCOPE): readonly number[] {
  return firstSeed === undefined ? fixed : fixed.map((_, index) => firstSeed + index);
}

/** {@link testSeeds} for `count` consecutive fixed seeds. */
export function seedsFrom(first: number, count: number): readonly number[] {
  return testSeeds(Array.from({ length: count }, (_, index) => first + index));
}
