import { playSeed, subjectOf } from "@destiny/check/campaign/subject";

/** A line of output: a seed of the random simulation, and which oracle saw what there; null if none saw anything. */
export interface PlayedSeed {
  readonly seed: number;
  readonly noticed: string | null;
}

// Plays seeds on the sources as they are loaded, until an oracle sees something: PROTOCOL APPLICATIONS CHANGES ORACLE REPLICAS FIRST LAST
// An empty ORACLE stands for any oracle.
const [protocol = "", applications, changes, oracle = "", ...numbers] = process.argv.slice(2);
const [n = 0, first = 0, last = 0] = numbers.map(Number);
const subject = subjectOf({
  protocol,
  n,
  slow: 0,
  applications: applications === "true",
  changes: changes === "true",
});
for (let seed = first, noticed: string | null = null; seed <= last && noticed === null; seed += 1) {
  const { finding } = playSeed(subject, seed);
  if (finding?.oracle.startsWith(oracle) === true) noticed = `${finding.oracle}: ${finding.message}`;
  const played: PlayedSeed = { seed, noticed };
  process.stdout.write(`${JSON.stringify(played)}\n`);
}
