import { CATALOGUE } from "@destiny/core/catalogue";

/** What every protocol must be able to do, and the test that shows it of each: `test.each(CATALOGUE)("$name: …")`. */
export interface Proof {
  readonly subject: string;
  /** From the root of the repository. */
  readonly file: string;
  /** Its title after the protocol's name. */
  readonly test: string;
  /** Replicas in the test. */
  readonly sizes: string;
}

const COMPLETE = "packages/testkit/src/complete/complete.test.ts";

export const PROOFS: readonly Proof[] = [
  {
    subject: "normal case",
    file: COMPLETE,
    test: "commands of all replicas execute everywhere in one order",
    sizes: "4, 5, 7",
  },
  {
    subject: "view change",
    file: COMPLETE,
    test: "whichever replica is down, commands execute, and it catches up",
    sizes: "4",
  },
  {
    subject: "checkpoint",
    file: COMPLETE,
    test: "checkpoints become stable, and the log before them is deleted",
    sizes: "4",
  },
  {
    subject: "state transfer",
    file: "packages/testkit/src/faults/state-transfer.test.ts",
    test: "a replica that was away beyond all logs fetches the state under load",
    sizes: "3 or 4",
  },
  {
    subject: "restart",
    file: "packages/testkit/src/power-cut.test.ts",
    test: "all replicas stop at once, at any moment, and go on where they were",
    sizes: "4",
  },
  {
    subject: "Byzantine replicas",
    file: "packages/check/src/byzantine/catalogue.test.ts",
    test: "no kind of Byzantine replica breaks a promise",
    sizes: "4",
  },
  {
    subject: "real processes",
    file: "tests/long/faults.test.ts",
    test: "SIGKILL of the primary that orders, of f at once, of all, and restarts",
    sizes: "3 to 5",
  },
];

const SIMULATION = "simulation at 301";

/** The page that lists them, by protocol. `simulated` are those of which Figure 8 has a run with 301 replicas. */
export function proofsPage(simulated: ReadonlySet<string>): string {
  const row = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;
  const subjects = PROOFS.map(({ subject }) => subject);
  return [
    "# What shows that a protocol is complete\n\n",
    "A cell says with how many replicas a protocol is tested, and links to the test. Each test runs for every protocol of the\n",
    "catalogue. `-t` picks one: `npx vitest run --project unit packages/testkit/src/complete -t \"'dispel'\"`.\n\n",
    row(["Protocol", ...subjects, SIMULATION]),
    row(["---", ...subjects.map(() => "---"), "---"]),
    ...CATALOGUE.map(({ name }) => {
      const tests = PROOFS.map(({ sizes, subject }) => `[${sizes}][${subject}]`);
      return row([`\`${name}\``, ...tests, simulated.has(name) ? `[Figure 8][${SIMULATION}]` : "–"]);
    }),
    "\nDispel has no views: there the second test shows that epochs end without any one replica.\n\n",
    "No test simulates 301 replicas, as that takes minutes for each protocol. The last column stands for runs with 301 replicas in the records of [Figure 8](../experiments/fig8.md), in\n",
    'which oracles watched that all replicas execute the same. "–" is a protocol that has none; `npx destiny sim --protocol rcc-sbft --replicas 301` makes one.\n\n',
    row(["Subject", "Test"]),
    row(["---", "---"]),
    ...PROOFS.map(({ subject, file, test }) => row([subject, `[${test}](../../${file})`])),
    "\n",
    ...PROOFS.map(({ subject, file }) => `[${subject}]: ../../${file}\n`),
    `[${SIMULATION}]: ../../experiments/fig8/README.md\n`,
  ].join("");
}
