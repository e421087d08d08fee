import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Edit, PlantedBug } from "./planted-bug.ts";
import type { PlayedSeed } from "./play-seeds.ts";

/** The top of the checkout, with a slash at its end. */
export const ROOT: string = fileURLToPath(new URL("../../../../", import.meta.url));

/** A process that says nothing for so long hangs: no healthy seed takes as long. */
const SILENCE_MILLIS = 300_000;
/** What is kept of the output of a process that fails. */
const OUTPUT_MAX = 100_000;

/**
 * Plays seeds of the random simulation on patched sources, in a process of its own, and tells of each. Gives the last one: it is
 * where something was noticed, if anything was. Throws if the process fails.
 */
export async function playSeeds(
  edits: readonly Edit[],
  { protocol, replicas }: Pick<PlantedBug, "protocol" | "replicas">,
  seeds: { readonly first: number; readonly last: number },
  tell: (played: PlayedSeed) => void = () => undefined,
): Promise<PlayedSeed> {
  const node = ["--conditions=source", "--import", `${ROOT}tools/typescript-sources.mjs`];
  const entry = `${ROOT}packages/testkit/src/mutants/play-seeds.ts`;
  const child = start([...node, entry, protocol, `${replicas}`, `${seeds.first}`, `${seeds.last}`], edits);
  const errors = outputOf(child.stderr);
  let last: PlayedSeed = { seed: seeds.first - 1, noticed: null };
  const watchdog = setTimeout(() => {
    last = { seed: last.seed + 1, noticed: "a run that does not end" };
    child.kill("SIGKILL");
  }, SILENCE_MILLIS);
  createInterface({ input: child.stdout as NodeJS.ReadableStream }).on("line", (text) => {
    watchdog.refresh();
    last = JSON.parse(text) as PlayedSeed;
    tell(last);
  });
  const [code] = await once(child, "close");
  clearTimeout(watchdog);
  if (last.noticed === null && last.seed < seeds.last)
    throw new Error(`the process ended with ${code}: ${errors.text}`);
  return last;
}

/** Runs unit tests on patched sources. How one fails, or null if all pass; throws if none runs. */
export async function runUnitTest(
  edits: readonly Edit[],
  [file, name]: readonly [file: string, name: string],
): Promise<string | null> {
  const pattern = name.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&");
  const child = start([`${ROOT}tools/patched-tests.mjs`, file, pattern], edits);
  const output = [outputOf(child.stdout), outputOf(child.stderr)];
  const [code] = await once(child, "close");
  const text = output.map((part) => part.text).join("\n");
  if (!/Tests\s.*\d+ (failed|passed)/.test(text))
    throw new Error(`no test "${name}" of ${file} ran: ${text.slice(-2000)}`);
  return code === 0 ? null : (/\w*(Error|Violation|Refused): .*/.exec(text)?.[0] ?? "the test fails");
}

function start(args: readonly string[], edits: readonly Edit[]): ChildProcess {
  const env = { ...process.env, DESTINY_PATCH: JSON.stringify(edits), NO_COLOR: "1", CI: "1" };
  return spawn(process.execPath, args, { cwd: ROOT, env, stdio: ["ignore", "pipe", "pipe"] });
}

function outputOf(stream: ChildProcess["stdout"]): { text: string } {
  const output = { text: "" };
  stream?.on("data", (chunk: Buffer) => {
    output.text = `${output.text}${chunk.toString()}`.slice(-OUTPUT_MAX);
  });
  return output;
}
