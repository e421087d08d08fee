// The option --against. Builds that run at the same time see the same machine, so its changing speed cancels in their ratio.
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { Option } from "commander";
import { releasedBuild } from "../../../tests/support/releases/released-builds.ts";
import { median, numberText } from "./statistics.ts";

/** The folder of each other build, under the name that the user gave. */
export type Builds = ReadonlyMap<string, string>;

/** The processor time for one call in one turn. */
export interface Cost {
  readonly load: string;
  readonly system: string;
  readonly micros: number | undefined;
}

export const OWN_CHECKOUT: string = join(import.meta.dirname, "../../..");

const SEPARATOR = " of ";

const projects: string[] = [];
process.on("exit", () => {
  for (const project of projects) rmSync(project, { recursive: true, force: true });
});

export function againstOption(): Option {
  return new Option(
    "--against <builds...>",
    "run these commits or built checkouts at the same time, and compare only the processor time of a call",
  ).conflicts("out");
}

export async function findBuilds(names: readonly string[] = []): Promise<Builds> {
  const builds = new Map<string, string>();
  for (const name of names) {
    const folder = existsSync(name) ? resolve(name) : await buildOfCommit(name);
    if (!existsSync(join(folder, "packages/cli/dist/main.js")))
      throw new Error(`${folder} is no built checkout of Destiny: run npm ci and npm run build in one`);
    if (hasAddon(folder) !== hasAddon(OWN_CHECKOUT))
      throw new Error(
        `only one of ${folder} and this checkout has native code: run npx destiny build-native in both`,
      );
    builds.set(name, folder);
  }
  return builds;
}

/** Hashes and signatures cost several times as much without it. */
function hasAddon(checkout: string): boolean {
  return existsSync(join(checkout, "packages/crypto/native/build/Release/destiny_bls.node"));
}

function buildOfCommit(name: string): Promise<string> {
  const { status, stdout } = spawnSync("git", ["rev-parse", "--verify", "--short=7", `${name}^{commit}`]);
  if (status !== 0) throw new Error(`${name} is neither a folder nor a commit`);
  note(`${name}: the first use of a commit builds it, which takes minutes`);
  return releasedBuild(`${stdout}`.trim());
}

/** Copies these folders of the benchmarks into a temporary project whose packages are those of the checkout. */
export function projectOf(checkout: string, folders: readonly string[]): string {
  const project = mkdtempSync(join(tmpdir(), "destiny-bench-project-"));
  projects.push(project);
  for (const folder of folders)
    cpSync(join(import.meta.dirname, "..", folder), join(project, folder), { recursive: true });
  writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module" }));
  symlinkSync(join(checkout, "node_modules"), join(project, "node_modules"));
  return project;
}

/** The name and the checkout of a system in this build, and in each other build. */
export function inEachBuild(system: string, builds: Builds): [string, string | undefined][] {
  return [
    [system, undefined],
    ...[...builds].map(([name, folder]): [string, string] => [system + SEPARATOR + name, folder]),
  ];
}

/** The systems take turns in an order that alternates. All builds of one system take their turn at the same time. */
export async function takeTurns<System>(
  systems: Iterable<readonly [string, System]>,
  rounds: number,
  turn: (system: System, name: string, round: number) => Promise<unknown>,
): Promise<void> {
  const all = [...systems];
  const order = [...new Set(all.map(([name]) => withoutBuild(name)))];
  for (let round = 1; round <= rounds; round += 1) {
    for (const next of round % 2 === 1 ? order : order.toReversed()) {
      const builds = all.filter(([name]) => withoutBuild(name) === next);
      await Promise.all(builds.map(([name, system]) => turn(system, name, round)));
    }
  }
}

/** A row for each load and other build. A ratio is taken within each round, and the row has their median and range. */
export function costRows(costs: readonly Cost[]): string[][] {
  const others = costs.filter(({ system, micros }) => micros !== undefined && system.includes(SEPARATOR));
  const pairs = new Map(others.map((cost) => [`${cost.load} ${cost.system}`, cost]));
  return [...pairs.values()].map(({ load, system }) => {
    const of = (name: string): number[] =>
      costs.flatMap((cost) => (cost.load === load && cost.system === name ? (cost.micros ?? []) : []));
    const own = of(withoutBuild(system));
    const other = of(system);
    const ratios = own.map((micros, round) => micros / (other[round] ?? Number.NaN));
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
    return [load, system, ...[other, own].map(median).map(numberText), median(ratios).toFixed(2), range];
  });
}

export function printCosts(costs: readonly Cost[], unit = "call"): void {
  const headings = ["Load", "Other build", `Its µs a ${unit}`, "This build's", "This over other", "Rounds"];
  printLine(formatTable(headings, costRows(costs)));
}

function withoutBuild(name: string): string {
  return name.split(SEPARATOR)[0] ?? name;
}
