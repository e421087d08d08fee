/**
 * Which protocols the slow tests cover. A normal run covers `destiny`, `dqpbft` and one other protocol that follows from the hash of
 * the commit, so successive commits cover all protocols. `npm run test:full` covers all protocols at once.
 */
import { spawnSync } from "node:child_process";
import { CATALOGUE, type Protocol } from "@destiny/core/catalogue";

const ALWAYS_TESTED = ["destiny", "dqpbft"];

/** True under `npm run test:full`. */
export const IS_FULL_RUN: boolean = process.env["DESTINY_FULL_TESTS"] !== undefined;

/** The protocols that a normal run covers at the commit with this hash, in the order of the catalogue. */
export function protocolsForCommit(hash: string): Protocol[] {
  const others = CATALOGUE.filter(({ name }) => !ALWAYS_TESTED.includes(name));
  const chosen = others[Number.parseInt(hash.slice(0, 8), 16) % others.length];
  return CATALOGUE.filter((protocol) => ALWAYS_TESTED.includes(protocol.name) || protocol === chosen);
}

/** The hash of the checked-out commit, or "0" in a copy of the sources without git. */
function commitHash(): string {
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD"], { encoding: "utf8" });
  return status === 0 ? stdout.trim() : "0";
}

const COMMIT = commitHash();

/** The protocols that the slow tests cover in this run. */
export const TESTED_PROTOCOLS: readonly Protocol[] = IS_FULL_RUN ? CATALOGUE : protocolsForCommit(COMMIT);

/** Whether the slow tests cover the protocol with this name in this run. */
export function isTested(name: string): boolean {
  return TESTED_PROTOCOLS.some((protocol) => protocol.name === name);
}

/** Whether every run covers the protocol with this name. */
export function isAlwaysTested(name: string): boolean {
  return ALWAYS_TESTED.includes(name);
}

/** Every `stride`-th of these similar cases, from a start that follows from the hash of the commit. A full run takes all cases. */
export function sampleOf<T>(cases: readonly T[], stride: number): readonly T[] {
  if (IS_FULL_RUN) return cases;
  const start = Number.parseInt(COMMIT.slice(-8), 16) % Math.min(stride, cases.length);
  return cases.filter((_, index) => index % stride === start);
}

/** Whether a slow test runs: at one commit of three, which depends on `turn`, and in every full run. */
export function isSampled(turn: 0 | 1 | 2): boolean {
  return sampleOf([0, 1, 2], 3).includes(turn);
}
