import { IS_FULL_RUN, isAlwaysTested, isTested, MAIN_PROTOCOLS } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { Command } from "../support/command.ts";
import { SIMULATION_OPTIONS } from "../support/runner/simulation-options.ts";

/** In CI a campaign has the lowest priority, and may wait for all tests of clusters. */
const HANG_MILLIS = 3_000_000;
/** `npm run test:all` chooses a new one for each run. */
const FIRST_SEED = Number(process.env["DESTINY_FIRST_SEED"] ?? 1);
const SEEDS_MAX = Number(process.env["DESTINY_SEEDS_MAX"] ?? Infinity);
const LARGER_SEEDS = IS_FULL_RUN ? 10 : 1;

function linkSeedsOf(protocol: string): number {
  if (!IS_FULL_RUN) return 1;
  return isAlwaysTested(protocol) ? 30 : 3;
}

/** In one process, beside another campaign: two processes of the same campaign would both compile its code. */
async function expectNoViolation(protocol: string, wanted: number, ...options: string[]): Promise<void> {
  const seeds = Math.min(wanted, SEEDS_MAX);
  const command = [
    "check",
    "--protocol",
    protocol,
    "--seeds",
    `${FIRST_SEED}..${FIRST_SEED + seeds - 1}`,
    ...options,
    "--json",
  ];
  const { code, stdout, stderr } = await new Command(
    [...command, "--jobs", "1"],
    "pipe",
    SIMULATION_OPTIONS,
  ).end();
  expect(code, `destiny ${command.join(" ")}\n${stdout}${stderr}`).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ protocol, seeds, violations: 0 });
}

test.concurrent.each(MAIN_PROTOCOLS)(
  "$name: random simulations with faults show no violation",
  ({ name }) => expectNoViolation(name, IS_FULL_RUN ? 100 : 3),
  HANG_MILLIS,
);

test.concurrent.each(MAIN_PROTOCOLS)(
  "$name: simulations with five replicas show no violation",
  ({ name }) => expectNoViolation(name, LARGER_SEEDS, "--replicas", "5"),
  HANG_MILLIS,
);

// Other runs have the small campaign of lab/check/src/campaign/applications.test.ts.
test.runIf(IS_FULL_RUN).concurrent.each(MAIN_PROTOCOLS)(
  "$name: simulations with clocks, readers of events, transactions and leases show no violation",
  ({ name }) => expectNoViolation(name, isAlwaysTested(name) ? 100 : 20, "--applications"),
  HANG_MILLIS,
);

test.concurrent.each(MAIN_PROTOCOLS)(
  "$name: simulations with changes of members, keys and versions show no violation",
  ({ name }) => expectNoViolation(name, IS_FULL_RUN ? 20 : 1, "--changes"),
  HANG_MILLIS,
);

test.concurrent.each(MAIN_PROTOCOLS.filter(({ name }) => IS_FULL_RUN || name === "destiny"))(
  "$name: simulations with thin links and a burst show no violation",
  ({ name }) => expectNoViolation(name, linkSeedsOf(name), "--links"),
  HANG_MILLIS,
);

// Other runs have the small campaign of lab/check/src/campaign/connections.test.ts.
test.runIf(IS_FULL_RUN).concurrent.each(MAIN_PROTOCOLS)(
  "$name: simulations with reconnections, shared keys and lies to clients show no violation",
  async ({ name }) => {
    await expectNoViolation(name, isAlwaysTested(name) ? 100 : 10, "--connections");
    if (isAlwaysTested(name)) await expectNoViolation(name, 20, "--connections", "--changes");
  },
  HANG_MILLIS,
);

// Other runs have the small campaign of lab/check/src/campaign/users.test.ts.
test.runIf(IS_FULL_RUN).concurrent.each(MAIN_PROTOCOLS)(
  "$name: simulations with certificates, expiries and revocations show no violation",
  ({ name }) => expectNoViolation(name, isAlwaysTested(name) ? 40 : 6, "--users"),
  HANG_MILLIS,
);

test.concurrent.each(["single-sbft", "dqsbft"].filter(isTested))(
  "%s: simulations in which one of six replicas is slow show no violation",
  (name) => expectNoViolation(name, LARGER_SEEDS, "--replicas", "6", "--slow", "1"),
  HANG_MILLIS,
);

test
  .runIf(IS_FULL_RUN)
  .concurrent(
    "destiny: simulations with an intruder and external signers show no violation",
    () => expectNoViolation("destiny", 100, "--intruder", "--signers", "external"),
    HANG_MILLIS,
  );
