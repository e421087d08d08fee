// What the soak can run.
import { globSync } from "node:fs";
import { CATALOGUE } from "@destiny/core/catalogue";
import type { Random } from "@destiny/core/kernel/random";
import { TARGETS } from "@destiny/fuzz/targets";
import { CAMPAIGNS } from "@destiny/testkit/campaigns";
import { PLANTED_BUGS } from "@destiny/testkit/mutants/catalogue";
import { PRODUCT_PROTOCOLS } from "@destiny/testkit/test-scope";
import type { Piece } from "./schedule.ts";

const SEEDS_OF_CAMPAIGN = 10;
const SECONDS_OF_FUZZING = 20;
const SEED_MAX = 1_000_000_000;

const newSeed = (random: Random): number => 1 + random.below(SEED_MAX);
const script = (name: string, ...args: string[]): string[] => ["npm", "run", "--silent", name, "--", ...args];

/** Half of the runs have one of the product's protocols. */
function anyProtocol(random: Random): string {
  const protocols = random.chance(0.5) ? PRODUCT_PROTOCOLS : CATALOGUE;
  return `${protocols[random.below(protocols.length)]?.name}`;
}

function campaign(options: readonly string[]): Piece {
  return {
    kind: "campaigns",
    name: options.join(" "),
    command(random) {
      const first = newSeed(random);
      const seeds = `${first}..${first + SEEDS_OF_CAMPAIGN - 1}`;
      return ["node", "bin/destiny.mjs", "check", ...options, "--seeds", seeds, "--jobs", "1"];
    },
  };
}

function fuzzing(name: string): Piece {
  return {
    kind: "fuzzing",
    name,
    command: (random) =>
      script("fuzz", name, "--seconds", `${SECONDS_OF_FUZZING}`, "--seed", `${newSeed(random)}`),
  };
}

function plantedBug(id: string): Piece {
  return { kind: "bugs", name: id, command: () => script("mutants", "--only", id, "--jobs", "1") };
}

function testFile(kind: "units" | "clusters", file: string): Piece {
  return {
    kind,
    name: file,
    // Some files listen on fixed ports, or need all processors.
    isAloneInKind: kind === "clusters",
    command: (random) => [
      "env",
      `DESTINY_TEST_SEED=${newSeed(random)}`,
      `DESTINY_TEST_PROTOCOL=${anyProtocol(random)}`,
      ...(kind === "clusters" ? [`DESTINY_TEST_THREADS=${random.chance(0.5) ? 1 : 3}`] : []),
      ...["npx", "vitest", "run", "--passWithNoTests", file],
    ],
  };
}

/** All pieces. The working folder must be the checkout. */
export function allPieces(): Piece[] {
  const files = (pattern: string) => globSync(pattern, { exclude: ["**/node_modules", "**/dist"] }).sort();
  return [
    ...CAMPAIGNS.map(campaign),
    ...TARGETS.map(({ name }) => fuzzing(name)),
    ...PLANTED_BUGS.map(({ id }) => plantedBug(id)),
    ...files("{packages,lab}/*/src/**/*.test.ts").map((file) => testFile("units", file)),
    ...files("{tests,examples}/**/*.test.ts").map((file) => testFile("clusters", file)),
  ];
}
