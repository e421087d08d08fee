// npm run soak: runs pieces with new seeds until the given time is over.
import { randomInt } from "node:crypto";
import { mkdirSync, rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { whole } from "@destiny/cli/options/options";
import { printLine } from "@destiny/cli/output/print";
import { Random } from "@destiny/core/kernel/random";
import { Command } from "commander";
import { allPieces } from "./pieces.ts";
import { type Outcome, runCommand } from "./run-command.ts";
import { type Piece, Schedule } from "./schedule.ts";

const LOGS = "test-results/soak";
/** No piece takes so long, unless it hangs. */
const HANG_MINUTES = 60;

const ABOUT = `
The kinds of pieces are campaigns, fuzzing, bugs, units and clusters. Each kind gets the same time.
A failure leaves its log in ${LOGS}. The first line of a log is the command that repeats the piece.

Examples:
  npm run soak -- --minutes 20
  npm run soak -- fuzzing tests/data/`;

const program = new Command("npm run soak --")
  .description("run simulations, fuzzers, planted bugs and tests with new seeds, drawn at random")
  .argument("[texts...]", "draw only the pieces of these kinds, or whose names contain these texts")
  .option("--minutes <n>", "how long to run", whole(1, 100_000), 60)
  .option("--jobs <n>", "how many pieces run at a time", whole(1, 1_000), availableParallelism())
  .option("--list", "print the pieces, and run none")
  .addHelpText("after", ABOUT)
  // Status 1 means that a piece has failed.
  .exitOverride(({ exitCode }) => process.exit(exitCode && 2))
  .parse();
const options = program.opts<{ minutes: number; jobs: number; list?: true }>();

const labelOf = ({ kind, name }: Piece): string => `${kind}: ${name}`;
const everyPiece = allPieces();
const kinds = new Set(everyPiece.map(({ kind }) => kind));
const selects = (text: string, { kind, name }: Piece): boolean =>
  kinds.has(text) ? kind === text : name.includes(text);
const unknown = program.args.find((text) => !everyPiece.some((piece) => selects(text, piece)));
if (unknown !== undefined)
  program.error(`error: "${unknown}" is no kind and in no piece's name: --list prints all`);
const pieces = everyPiece.filter(
  (piece) => program.args.length === 0 || program.args.some((text) => selects(text, piece)),
);

// A reader such as `head` may close the output early.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code !== "EPIPE") throw error;
});
if (options.list) printLine(pieces.map(labelOf).join("\n"));
else await soak();

async function soak(): Promise<void> {
  const random = new Random(randomInt(2 ** 31));
  const schedule = new Schedule(pieces, random);
  const interruption = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => interruption.abort());
  const end = AbortSignal.any([interruption.signal, AbortSignal.timeout(options.minutes * 60_000)]);
  const counts = { passed: 0, failed: 0, stopped: 0 };
  const failures: string[] = [];
  const running = new Set<Promise<void>>();

  mkdirSync(LOGS, { recursive: true });
  printLine(`drawing from ${pieces.length} pieces for ${options.minutes} min, ${options.jobs} at a time`);
  while (!end.aborted) {
    const piece = running.size < options.jobs ? schedule.begin() : undefined;
    if (piece === undefined) {
      await Promise.race(running);
      continue;
    }
    const attempt = runPiece(piece, random, end).then(({ outcome, seconds, log }) => {
      running.delete(attempt);
      schedule.end(piece, seconds);
      counts[outcome] += 1;
      printLine(`${outcome.padEnd(7)} ${seconds.toFixed(0).padStart(4)} s  ${labelOf(piece)}`);
      if (outcome === "failed") failures.push(`FAILED ${labelOf(piece)}: see ${log}`);
      else rmSync(log);
    });
    running.add(attempt);
  }
  await Promise.all(running);

  for (const failure of failures) printLine(failure);
  printLine(`${counts.passed} passed, ${counts.failed} failed, ${counts.stopped} stopped at the end`);
  if (counts.failed > 0) process.exitCode = 1;
}

async function runPiece(
  piece: Piece,
  random: Random,
  end: AbortSignal,
): Promise<{ outcome: Outcome; seconds: number; log: string }> {
  const log = `${LOGS}/${piece.kind}-${piece.name.replaceAll(/\W+/g, "-")}-${randomInt(2 ** 31)}.log`;
  const hang = AbortSignal.timeout(HANG_MINUTES * 60_000);
  const begin = performance.now();
  const outcome = await runCommand(piece.command(random), log, AbortSignal.any([end, hang]));
  return { outcome: hang.aborted ? "failed" : outcome, seconds: (performance.now() - begin) / 1_000, log };
}
