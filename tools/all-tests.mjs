// Runs every test of the repository in pieces, and continues where an earlier run has stopped.
import { parseArgs } from "node:util";
import { Inputs, readCheckout } from "./all-tests/inputs.mjs";
import { currentCommit, Journal } from "./all-tests/journal.mjs";
import { allPieces } from "./all-tests/pieces.mjs";
import { partOf, RECORDED_RUN, readRecordedRun, recordRun } from "./all-tests/recorded-run.mjs";
import { runPieces } from "./all-tests/run-pieces.mjs";
import { durationsOf, lineOf, summaryOf } from "./all-tests/summary.mjs";

const USAGE = `npm run test:all -- [PATTERN...] [--jobs N] [--part K/N] [--seeds N] [--resume] [--missing] [--this-commit] [--status] [--durations] [--record] [--folder PATH]

Runs the pieces that have not passed with their present inputs. Delete the folder to begin a new run, with new seeds.
  PATTERN        only the pieces whose names match these regular expressions, in this order
  --jobs         pieces at a time, 1 if absent
  --part         only the K-th of N parts, which take about the same time by ${RECORDED_RUN}
  --seeds        at most this many seeds for each campaign; such pieces have names of their own
  --resume       continue the run in ${RECORDED_RUN}: take its seeds, and its passes whose inputs are unchanged
  --missing      do not repeat the pieces that have failed
  --this-commit  disregard the outcomes of other commits
  --status       run nothing, and list the pieces
  --durations    run nothing, and list the test files, the slowest first
  --record       run nothing, and write the passes and their durations into ${RECORDED_RUN}
  --folder       where outcomes and logs are kept, test-results if absent`;

const { values: flags, positionals: patterns } = parseArgs({
  allowPositionals: true,
  options: {
    jobs: { type: "string", default: "1" },
    part: { type: "string", default: "1/1" },
    seeds: { type: "string" },
    resume: { type: "boolean" },
    missing: { type: "boolean" },
    "this-commit": { type: "boolean" },
    status: { type: "boolean" },
    durations: { type: "boolean" },
    record: { type: "boolean" },
    folder: { type: "string", default: "test-results" },
    help: { type: "boolean" },
  },
});

function refuse(reason) {
  console.error(reason);
  process.exit(2);
}

function checkCounts() {
  for (const name of ["jobs", "seeds"])
    if (!/^[1-9]\d*$/.test(flags[name] ?? "1")) refuse(`--${name} takes a whole number from 1 on.`);
}

function chosenOf(pieces) {
  const matching = patterns.flatMap((pattern) => {
    const found = pieces.filter(({ name }) => new RegExp(pattern).test(name));
    return found.length > 0 ? found : refuse(`No piece matches ${pattern}. --status lists the pieces.`);
  });
  const [part, parts] = /^[1-9]\d*\/\d+$/.test(flags.part) ? flags.part.split("/").map(Number) : [];
  if (!(part <= parts)) refuse("--part takes a part and the number of parts, such as 2/4.");
  return partOf(
    patterns.length === 0 ? pieces : [...new Set(matching)],
    readRecordedRun().passes,
    part,
    parts,
  );
}

async function main() {
  checkCounts();
  const journal = new Journal(flags.folder, currentCommit(), {
    onlyThisCommit: flags["this-commit"],
    recorded: flags.resume ? readRecordedRun() : undefined,
  });
  const pieces = await allPieces({ first: journal.firstSeed, max: flags.seeds });
  const inputs = new Inputs(readCheckout());
  const chosen = chosenOf(pieces).map((piece) => ({ ...piece, digest: inputs.digestOf(piece) }));
  const outcomes = () => chosen.map((piece) => journal.outcomeOf(piece));
  if (flags.record) return recordRun(pieces, journal);
  if (flags.durations) return console.log(durationsOf(outcomes()));

  console.log(`The campaigns begin at seed ${journal.firstSeed} (DESTINY_FIRST_SEED).`);
  if (flags.status) console.log(outcomes().map(lineOf).join("\n"));
  else {
    const repeated = flags.missing ? ["missing"] : ["missing", "failed"];
    const open = chosen.filter((piece) => repeated.includes(journal.outcomeOf(piece).status));
    // At its exit, this process ends the pieces that run.
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(2));
    await runPieces(open, Number(flags.jobs), journal);
  }
  console.log(summaryOf(outcomes(), pieces.length, journal.commit));
  if (flags.seeds !== undefined) console.log(`  each campaign is limited to ${flags.seeds} seeds`);
  process.exitCode = outcomes().every(({ status }) => status === "passed") ? 0 : 1;
}

if (flags.help) console.log(USAGE);
else await main();
