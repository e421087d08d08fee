import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { costRows, inEachBuild, takeTurns } from "../../lab/benchmarks/cluster/against.ts";
import { renewedPages } from "../../lab/benchmarks/tables/speed-page.ts";

test("the page on speed shows the recorded runs: npm run bench -- tables writes it anew", () => {
  for (const [file, text] of renewedPages()) expect(readFileSync(file, "utf8")).toBe(text);
});

test("npm run bench lists every benchmark", () => {
  const folder = join(import.meta.dirname, "../../lab/benchmarks");
  const usage = execFileSync(process.execPath, [join(folder, "run.mjs")], { encoding: "utf8" });
  const names = readdirSync(folder).filter((name) => existsSync(join(folder, name, "main.ts")));
  expect(usage.match(/(?<=^ {2})\S+/gm)).toEqual(names.sort());
});

test("the builds of a system take each turn together, and different systems do not", async () => {
  const systems = [...inEachBuild("a", new Map([["old", "folder"]])), ...inEachBuild("b", new Map())];
  const events: string[] = [];
  await takeTurns(systems, 2, async (_, name) => {
    events.push(name);
    await Promise.resolve();
    events.push("end");
  });
  expect(events.join()).toBe("a,a of old,end,end,b,end,b,end,a,a of old,end,end");
});

test("the ratio of two builds is taken within each round", () => {
  const costs = Object.entries({ a: [10, 40, 30], "a of old": [20, 80, 30] }).flatMap(([system, rounds]) =>
    rounds.map((micros) => ({ load: "pay", system, micros })),
  );
  expect(costRows(costs)).toEqual([["pay", "a of old", "30", "30", "0.50", "0.50 to 1.00"]]);
});
