// Searches for operations whose count of work does not match their processor time or memory (README.md).
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Command, InvalidArgumentError } from "commander";
import { builtInsOf } from "./built-ins.ts";
import { FAMILIES, type Operation, tagOf } from "./case.ts";
import { EVERYDAY } from "./everyday.ts";
import { lacksCase, operationsOn, ROOTS } from "./members.ts";
import { batchesOf, casesOf, drawCase, titleOf } from "./plan.ts";
import { reachableIn } from "./reachable.ts";
import { isFault, noProgress, type Progress, summaryOf } from "./report.ts";
import { SCHEMAS } from "./schemas.ts";
import { Search } from "./search.ts";
import { SYNTAX } from "./syntax.ts";
import { processorSeconds } from "./watched-child.ts";

type Options = Record<"seed" | "seconds" | "draws" | "margin", number> &
  Partial<Record<"rounds", number> & Record<"only" | "case" | "checkout" | "resume", string>>;

function positive(text: string): number {
  if (!(Number(text) > 0)) throw new InvalidArgumentError("It must be a number above 0.");
  return Number(text);
}

const command: Command = new Command("npm run bench -- prices")
  .option("--seed <number>", "selects the cases and their order", positive, 1)
  .option("--seconds <number>", "the processor time after which no further operation begins", positive, 60)
  .option(
    "--rounds <number>",
    "ends after so many turns for each operation; 0.1 is a tenth of them",
    positive,
  )
  .option("--draws <number>", "the cases of an operation in one turn", positive, 16)
  .option("--only <pattern>", `a pattern for "FAMILY NAME"; the families are ${FAMILIES.join(", ")}`)
  .option("--case <id>", "measures one case")
  .option("--margin <factor>", "multiplies the bounds of 1 s, 200 MB and a threefold price", positive, 1)
  .option("--checkout <folder>", "another built checkout of this release")
  .option("--resume <file>", "keeps the progress in this file, and continues from it")
  .parse();
const { seconds, rounds = Number.POSITIVE_INFINITY, resume, ...options } = command.opts<Options>();
const checkout = resolve(options.checkout ?? fileURLToPath(new URL("../../..", import.meta.url)));
if (!existsSync(resolve(checkout, "packages/node/dist")))
  command.error(`${checkout} is not a built checkout`);
const settings = JSON.stringify(options, Object.keys(options).sort());

function savedProgress(): Progress {
  if (resume === undefined || !existsSync(resume)) return noProgress();
  const saved = JSON.parse(readFileSync(resume, "utf8"));
  if (saved.settings !== settings)
    command.error(`${resume} belongs to a search with other options: ${saved.settings}`);
  return saved.progress;
}

const progress = savedProgress();
const secondsBefore = progress.seconds;
const bound = { millis: 1_000 * options.margin, megabytes: 200 * options.margin };
const search = new Search({ checkout, bound }, progress, 3 * options.margin);

function save(): void {
  progress.seconds = secondsBefore + processorSeconds();
  if (resume === undefined) return;
  writeFileSync(`${resume}.new`, JSON.stringify({ settings, progress }));
  renameSync(`${resume}.new`, resume);
}

async function chosenOperations(): Promise<Operation[]> {
  const members = await reachableIn(checkout, search.child, ROOTS);
  const lacking = members.filter(lacksCase).map(({ name }) => name);
  if (lacking.length > 0)
    command.error(
      `no arguments in members.ts fit these functions, which a service can call:\n${lacking.join("\n")}`,
    );
  const only = new RegExp(options.only ?? "");
  return [...SYNTAX, ...builtInsOf(checkout), ...operationsOn(members), ...SCHEMAS, ...EVERYDAY].filter(
    (each) => options.case?.startsWith(tagOf(titleOf(each))) ?? only.test(titleOf(each)),
  );
}

const isOver = (operations: readonly Operation[]): boolean =>
  processorSeconds() >= seconds || progress.turns >= rounds * operations.length;

async function continueRound(operations: readonly Operation[]): Promise<void> {
  const round = Math.floor(progress.turns / operations.length);
  const batches = batchesOf(operations, `${options.seed}.${round}`);
  const open = new Set(batches.flat().slice(progress.turns % operations.length));
  for (const batch of batches.map((whole) => whole.filter((each) => open.has(each)))) {
    const cases = casesOf(batch, options.seed, round, options.draws);
    if (batch[0] !== undefined) search.child.use(batch[0].family, cases);
    for (const operation of batch) {
      if (isOver(operations)) return;
      const own = cases.filter((each) => each.operation === titleOf(operation));
      await search.examine(own);
      progress.turns += 1;
      save();
    }
  }
}

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
const operations = await chosenOperations();
if (operations[0] === undefined) command.error(`no operation matches ${options.case ?? options.only}`);
if (options.case === undefined) {
  while (!isOver(operations)) await continueRound(operations);
} else {
  const drawn = drawCase(operations[0], options.case);
  search.child.use(drawn.family, [drawn]);
  await search.examine([drawn], true);
}
await search.child.stop();
save();
process.stdout.write(`${summaryOf(progress, operations.length)}\n`);
process.exitCode = progress.findings.some(isFault) ? 1 : 0;
