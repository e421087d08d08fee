// Runs every listed built-in in the realm on several versions of Node, and reports what differs (README.md).
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Command } from "commander";
import { Comparison, type Difference } from "./comparison.ts";
import { Crash, Nodes } from "./nodes.ts";
import { probesOf } from "./probes.ts";
import { programOf } from "./program.ts";

interface Options {
  readonly short?: true;
  readonly only?: string;
  readonly checkout?: string;
  readonly examples: string;
}

const command: Command = new Command("npm run bench -- node-versions")
  .argument("<node...>", "the programs of the other versions of Node")
  .option("--short", "draws fewer cases, and a sample of the code points from U+3800 on")
  .option("--only <pattern>", 'a pattern for "SUBJECT EXPRESSION", such as ^Math')
  .option("--checkout <folder>", "another built checkout of this release")
  .option("--examples <number>", "the most differences that are shown for one expression", "2")
  .parse();
const options = command.opts<Options>();
const checkout = resolve(options.checkout ?? fileURLToPath(new URL("../../..", import.meta.url)));
if (!existsSync(resolve(checkout, "packages/node/dist")))
  command.error(`${checkout} is not a built checkout`);
const { probes: all, pools } = probesOf(checkout, options.short === true);
const probes = all.filter(({ subject, expression }) =>
  new RegExp(options.only ?? "").test(`${subject} ${expression}`),
);
if (probes.length === 0) command.error(`no subject matches ${options.only}`);

const print = (line: string): boolean => process.stdout.write(`${line}\n`);
const escaped = (text: string): string =>
  text.replaceAll(/[^ -~…]/gu, (each) => `\\u{${each.codePointAt(0)?.toString(16)}}`);

function report(subject: string, { source, outcomes }: Difference, versions: readonly string[]): void {
  print(`${subject}: ${escaped(source)}`);
  for (const outcome of new Set(outcomes))
    print(`  ${versions.filter((_, at) => outcomes[at] === outcome).join(" ")}: ${escaped(outcome)}`);
}

const start = (): Nodes => new Nodes([process.execPath, ...command.args], checkout);
let nodes = start();
process.on("exit", () => nodes.stop());
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));
const program = programOf(probes, pools);
const versions = await nodes.ask("load", program);
const subjects = new Set(probes.map(({ subject }) => subject));
const withoutCase = new Set(subjects);
const differing = new Set<string>();
for (const [at, probe] of probes.entries()) {
  const comparison = new Comparison(nodes, probe, at, Number(options.examples));
  try {
    await comparison.run();
  } catch (error) {
    if (!(error instanceof Crash)) throw error;
    differing.add(probe.subject);
    print(`${probe.subject}: ${probe.expression}\n  ${error.message}`);
    nodes.stop();
    nodes = start();
    await nodes.ask("load", program);
  }
  if (comparison.isReached) withoutCase.delete(probe.subject);
  for (const difference of comparison.differences.values()) {
    differing.add(probe.subject);
    report(probe.subject, difference, versions);
  }
}
for (const subject of withoutCase)
  print(`${subject} has no case that it accepts: add one to format-cases.ts`);
const seconds = (await nodes.ask("processorSeconds")).reduce((sum, each) => sum + each);
const cases = probes.reduce((sum, { count }) => sum + count, 0);
print(
  `${cases} cases of ${subjects.size} subjects on Node ${versions.join(", ")}, in ${seconds.toFixed(0)} processor seconds: ` +
    `${differing.size} subjects differ, and ${withoutCase.size} have no case`,
);
process.exit(differing.size + withoutCase.size > 0 ? 1 : 0);
