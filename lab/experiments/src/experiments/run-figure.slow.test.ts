import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fakeResult } from "@destiny/testkit/experiments/fake-result";
import { afterEach, beforeEach, expect, test } from "vitest";
import { keyOf } from "../records/record.ts";
import { readRecords } from "../records/record-store.ts";
import type { Scenario } from "../run/scenario.ts";
import { SafetyViolation } from "./execute.ts";
import type { RunScenario } from "./processes.ts";
import { runAll } from "./run-all.ts";
import { type FigureOptions, runFigure } from "./run-figure.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-figure-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const NOBODY = { started: () => undefined, advanced: () => undefined, finished: () => undefined };

function options(run: RunScenario, changes: Partial<FigureOptions> = {}): FigureOptions {
  return {
    figure: "fig8",
    quick: true,
    folder,
    selection: { protocols: ["destiny", "single-pbft"] },
    jobs: 2,
    version: { commit: "abc", sources: "1" },
    anyVersion: false,
    drawOnly: false,
    run,
    signal: new AbortController().signal,
    observe: () => NOBODY,
    ...changes,
  };
}

function counting(): { run: RunScenario; made: Scenario[] } {
  const made: Scenario[] = [];
  const run: RunScenario = async (scenario) => {
    made.push(scenario);
    return fakeResult(scenario, ({ replicas }) => 1_000_000 / replicas);
  };
  return { run, made };
}

test("a figure writes its records, page and drawings, and repeats no recorded run", async () => {
  const first = counting();
  const { records, report } = await runFigure(options(first.run));
  expect(records).toBe(first.made.length);
  expect(readRecords(folder)).toHaveLength(records);
  for (const file of ["README.md", "specification.json", ...report.drawings.map(({ file: name }) => name)]) {
    expect(existsSync(join(folder, file)), file).toBe(true);
  }
  const before = readFileSync(join(folder, "records.jsonl"), "utf8");
  const again = counting();
  await runFigure(options(again.run));
  expect(again.made).toEqual([]);
  expect(readFileSync(join(folder, "records.jsonl"), "utf8")).toBe(before);
});

test("a run that was broken off goes on where it was, even in the middle of a line", async () => {
  const controller = new AbortController();
  const first = counting();
  const broken: RunScenario = async (scenario, onProgress) => {
    if (first.made.length === 3) controller.abort(new Error("interrupted"));
    return first.run(scenario, onProgress);
  };
  await expect(runFigure(options(broken, { signal: controller.signal }))).rejects.toThrow("interrupted");
  const kept = readRecords(folder).length;
  expect(kept).toBeGreaterThan(0);
  const file = join(folder, "records.jsonl");
  writeFileSync(file, `${readFileSync(file, "utf8")}{"experiment":"fi`);

  const rest = counting();
  const { records } = await runFigure(options(rest.run));
  expect(rest.made).toHaveLength(records - kept);
  expect(readRecords(folder)).toHaveLength(records);
});

test("other sources run everything again, unless records of any version are taken", async () => {
  await runFigure(options(counting().run));
  const version = { commit: "def", sources: "2" };
  const lenient = counting();
  await runFigure(options(lenient.run, { version, anyVersion: true }));
  expect(lenient.made).toEqual([]);
  const strict = counting();
  const { records } = await runFigure(options(strict.run, { version }));
  expect(strict.made).toHaveLength(records);
  expect(new Set(readRecords(folder).map(({ commit }) => commit))).toEqual(new Set(["def"]));
});

test("one protocol run alone leaves the records of the others, and drawing runs nothing", async () => {
  await runFigure(options(counting().run));
  const alone = counting();
  const version = { commit: "def", sources: "2" };
  const { records } = await runFigure(options(alone.run, { version, selection: { protocols: ["destiny"] } }));
  expect(new Set(alone.made.map(({ protocol }) => protocol))).toEqual(new Set(["destiny"]));
  expect(alone.made.length).toBeLessThan(records);
  const never: RunScenario = () => Promise.reject(new Error("ran"));
  const drawn = await runFigure(options(never, { drawOnly: true }));
  expect(drawn.records).toBe(records);
});

test("a violation of safety ends the experiment, and is not recorded", async () => {
  const { run } = counting();
  const unsafe: RunScenario = async (scenario, onProgress) => {
    const outcome = await run(scenario, onProgress);
    return scenario.protocol === "destiny" ? { ...outcome, violations: ["two orders at slot 7"] } : outcome;
  };
  const failed = runFigure(options(unsafe));
  await expect(failed).rejects.toThrow(SafetyViolation);
  await expect(failed).rejects.toThrow(/destiny with 10 replicas, seed 1.*two orders at slot 7/);
  expect(readRecords(folder).filter(({ outcome }) => outcome.scenario.protocol === "destiny")).toEqual([]);
});

test("a figure of formulas needs no runs", async () => {
  const never: RunScenario = () => Promise.reject(new Error("ran"));
  const { records, report } = await runFigure(options(never, { figure: "fig3" }));
  expect(records).toBe(0);
  expect(report.drawings).toHaveLength(2);
});

test("a figure runs on another network, and says which", async () => {
  for (const figure of ["fig8", "fig10"] as const) {
    const { run, made } = counting();
    const { report } = await runFigure(options(run, { figure, wan: "aws" }));
    expect(new Set(made.map(({ wan }) => wan))).toEqual(new Set(["aws"]));
    expect(report.notes.join()).toContain("`aws`");
  }
});

test("a figure reuses another figure's records of the same sources", async () => {
  const beside = join(folder, "fig8");
  await runFigure(options(counting().run, { folder: beside }));
  const again = counting();
  const selection = { protocols: ["destiny"] };
  await runFigure(options(again.run, { figure: "fig7", folder: join(folder, "fig7"), selection }));
  const taken = readRecords(beside).filter(({ outcome: { scenario } }) =>
    readRecords(join(folder, "fig7")).some(({ outcome }) => keyOf(outcome.scenario) === keyOf(scenario)),
  );
  expect(taken.length).toBeGreaterThan(0);
  const made = again.made.map(keyOf);
  for (const { outcome } of taken) expect(made).not.toContain(keyOf(outcome.scenario));

  const changed = counting();
  const version = { commit: "def", sources: "2" };
  await runFigure(options(changed.run, { figure: "fig7", folder: join(folder, "fig7"), selection, version }));
  expect(changed.made).toHaveLength(readRecords(join(folder, "fig7")).length);
});

test("all stops when its time is up, goes on after an edit of comments, and refuses another behaviour", async () => {
  const { run, made } = counting();
  const all = (sources: string, digest: string, limit: number, replace = false) => {
    const version = { commit: "abc", sources, behaviour: () => digest };
    const changes = {
      version,
      selection: { protocols: ["destiny"], sizes: [49] },
      isTimeUp: () => made.length >= limit,
    };
    return runAll({ ...options(run, changes), replace, observe: () => () => NOBODY });
  };
  expect((await all("1", "a", 4)).runs).toBeGreaterThan(0);
  await all("2", "a", 8);
  expect(new Set(made.map(keyOf)).size).toBe(8);
  await expect(all("3", "b", 9)).rejects.toThrow("--replace");
  await all("3", "b", 9, true);
  expect(readRecords(join(folder, "fig2")).map(({ behaviour }) => behaviour)).toEqual(["b"]);
});

test("all completes a figure from the records of another figure, even if its time is up", async () => {
  const { run, made } = counting();
  const all = (isTimeUp: boolean) => {
    const changes = { selection: { protocols: ["destiny"], sizes: [19] }, isTimeUp: () => isTimeUp };
    return runAll({ ...options(run, changes), replace: false, observe: () => () => NOBODY });
  };
  await all(false);
  const runs = made.length;
  const records = readRecords(join(folder, "fig8"));
  expect(records).not.toEqual([]);
  rmSync(join(folder, "fig8"), { recursive: true });
  await all(true);
  expect(readRecords(join(folder, "fig8"))).toEqual(records);
  expect(made).toHaveLength(runs);
});

test("all starts no run after its time is up, even if other figures have that run only from other code", async () => {
  const { run, made } = counting();
  const all = (changes: Partial<FigureOptions>) => {
    const selection = { protocols: ["destiny"], sizes: [19] };
    return runAll({
      ...options(run, { selection, ...changes }),
      replace: false,
      observe: () => () => NOBODY,
    });
  };
  await all({});
  const runs = made.length;
  rmSync(join(folder, "fig8"), { recursive: true });
  await all({ version: { commit: "def", sources: "2" }, anyVersion: true, isTimeUp: () => true });
  expect(made).toHaveLength(runs);
});
