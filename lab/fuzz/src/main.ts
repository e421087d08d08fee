// npm run fuzz: lists the targets, fuzzes one, or repeats a saved input.
import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { nodeCommand } from "./node-command.ts";
import { accepts, chosenBy, INPUT_BYTES_MAX } from "./parser.ts";
import { TARGETS, type Target } from "./targets.ts";

const RESULTS = fileURLToPath(new URL("../../../test-results/fuzz", import.meta.url));
const INSTRUMENTED_MAIN = fileURLToPath(new URL("instrumented-main.ts", import.meta.url));
/** libFuzzer's numbers have 32 bits and a sign. It takes 0 for "draw a seed", and for "run for ever". */
const NUMBER_MAX = 2 ** 31 - 1;
const SHOWN_LINES_MAX = 40;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function refuse(reason: string): never {
  process.stderr.write(`${reason}\nUsage: npm run fuzz -- [NAME [--seconds N] [--seed N] [--input FILE]]\n`);
  process.exit(1);
}

function wholeNumber(flag: string, text: string, least: number): number {
  const number = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number) && number >= least) return number;
  return refuse(`${flag} must be a whole number from ${least}.`);
}

/** Runs the fuzzer in a process of its own, which a hang or a lack of memory ends. Returns whether it passed. */
async function fuzz({ name }: Target, seconds: number, seed: number): Promise<boolean> {
  const folder = relative(".", join(RESULTS, name));
  const corpus = join(folder, "corpus");
  const samples = join(folder, "samples");
  const logPath = join(folder, "fuzzer.log");
  mkdirSync(corpus, { recursive: true });
  rmSync(samples, { recursive: true, force: true });
  const options = [
    `-max_total_time=${Math.min(seconds, NUMBER_MAX)}`,
    `-seed=${seed % NUMBER_MAX || NUMBER_MAX}`,
    `-max_len=${INPUT_BYTES_MAX}`,
    `-artifact_prefix=${folder}/`,
  ];
  const file = openSync(logPath, "w");
  const [program, ...parameters] = nodeCommand();
  const child = spawn(
    program,
    [...parameters, ...process.execArgv, INSTRUMENTED_MAIN, name, samples, ...options, corpus, samples],
    { stdio: ["ignore", file, file] },
  );
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => child.kill("SIGKILL"));
  const [code, signal] = await once(child, "exit");

  const log = readFileSync(logPath, "utf8");
  const first = /^#\d+\s+INITED cov: (\d+)/m.exec(log);
  const last = /^#(\d+)\s+DONE +cov: (\d+)/m.exec(log);
  if (code === 0 && first !== null && last !== null) {
    print(
      `${name}: no failure in ${last[1]} inputs (seed ${seed}); edges covered: ${first[1]} to ${last[2]}`,
    );
    return true;
  }
  print(`${name}: the fuzzer has ended with ${signal ?? code} (seed ${seed}); its log is ${logPath}`);
  reportFailure(name, log);
  return false;
}

function reportFailure(name: string, log: string): void {
  const lines = log.split("\n");
  const start = lines.findIndex((line) => /^==\d+==/.test(line));
  const shown = start < 0 ? lines.slice(-SHOWN_LINES_MAX) : lines.slice(start, start + SHOWN_LINES_MAX);
  const end = shown.findIndex((line) => line.startsWith("MS: "));
  print((end < 0 ? shown : shown.slice(0, end)).join("\n"));
  const path = /Test unit written to (.*\/(?:crash|timeout|oom)-\w+)$/m.exec(log)?.[1];
  if (path === undefined) return;
  print(`The input is saved in ${path}`);
  print(`Repeat it with: npm run fuzz -- ${name} --input ${path}`);
}

/** Runs one saved input without instrumentation. A defect ends the process with its error. */
async function repeat(target: Target, path: string): Promise<void> {
  const input = readFileSync(path);
  const { PARSERS } = await target.load();
  const parser = chosenBy(input, Object.values(PARSERS));
  print(`${target.name}: the input is for "${Object.keys(PARSERS).find((key) => PARSERS[key] === parser)}"`);
  print((await accepts(parser, input.subarray(1))) ? "The parser accepts it." : "The parser refuses it.");
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string", default: "60" },
    seed: { type: "string", default: `${randomInt(1, NUMBER_MAX)}` },
    input: { type: "string" },
  },
});
const target = TARGETS.find(({ name }) => name === positionals.join(" "));
if (positionals.length === 0) for (const { name } of TARGETS) print(name);
else if (target === undefined) refuse(`The targets are ${TARGETS.map(({ name }) => name).join(", ")}.`);
else if (values.input !== undefined) await repeat(target, values.input);
else {
  const seconds = wholeNumber("--seconds", values.seconds, 1);
  process.exitCode = (await fuzz(target, seconds, wholeNumber("--seed", values.seed, 0))) ? 0 : 1;
}
