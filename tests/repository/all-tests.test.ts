// How `npm run test:all` records its pieces. Small shell commands stand for the tests.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { CURRENT } from "../support/releases/released-builds.ts";
import { run } from "../support/shell.ts";

const load = (name: string) => import(new URL(`../../tools/all-tests/${name}.mjs`, import.meta.url).href);
const [{ Journal }, { runPieces }, { summaryOf }, { partOf, readRecordedRun, recordRun }] = await Promise.all(
  ["journal", "run-pieces", "summary", "recorded-run"].map(load),
);

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-all-"));
  const log = vi.spyOn(console, "log").mockReturnValue();
  return () => {
    log.mockRestore();
    rmSync(folder, { recursive: true });
  };
});

const pieceOf = (name: string, line: string) => ({ name, command: ["sh", "-c", `cd "${folder}"; ${line}`] });

test("a later commit finds the outcomes, the logs and the seed, and its summary names both commits", async () => {
  const good = pieceOf("good", "true");
  const bad = pieceOf("bad", "echo $((6 * 7)); false");
  const first = new Journal(folder, "aaaa");
  await runPieces([good, bad], 2, first);

  const later = new Journal(folder, "bbbb");
  const summary = () =>
    summaryOf(
      [good, bad, { name: "new" }].map((piece) => later.outcomeOf(piece)),
      3,
      "bbbb",
    );
  expect(later.firstSeed).toBe(first.firstSeed);
  expect(readFileSync(later.outcomeOf(bad).log, "utf8")).toMatch(/^42$/m);
  expect(summary()).toContain("1 passed, 1 failed, 1 missing");
  await runPieces([pieceOf("bad", "true")], 1, later);
  expect(summary()).toContain(
    "1 passed at aaaa, with the same inputs\n  1 passed at bbbb, this checkout\n  1 passed after a failed attempt",
  );
});

test("two pieces run at a time, but none beside a piece that must be alone", async () => {
  const pieces = [
    pieceOf("a", "until [ -e order ]; do sleep 0.05; done; sleep 0.2; echo a >>order"),
    pieceOf("b", "echo b >>order"),
    { ...pieceOf("c", "echo c >>order; sleep 0.2; echo c >>order"), alone: true },
    pieceOf("d", "echo d >>order"),
  ];
  await runPieces(pieces, 2, new Journal(folder, "aaaa"));
  expect(readFileSync(join(folder, "order"), "utf8").replaceAll("\n", "")).toBe("baccd");
});

test("a pass counts only for the same digest, and not after a failure with that digest", async () => {
  const pieceWith = (digest: string, line = "true") => ({ ...pieceOf("bugs", line), digest });
  await runPieces([pieceWith("old")], 1, new Journal(folder, "aaaa"));
  const later = new Journal(folder, "bbbb");
  const statuses = () => ["old", "new"].map((digest) => later.outcomeOf(pieceWith(digest)).status);
  expect(statuses()).toEqual(["passed", "missing"]);
  await runPieces([pieceWith("new"), pieceWith("new", "false")], 1, later);
  expect(statuses()).toEqual(["passed", "failed"]);
});

test("another checkout continues a recorded run, and repeats what has failed or changed", async () => {
  const file = join(folder, "recorded.tsv");
  const pieceWith = (name: string, line = "true", digest = "same") => ({ ...pieceOf(name, line), digest });
  const pieces = ["kept", "changed", "failed", "failed later"].map((name) => pieceWith(name));
  const resumeIn = (name: string) =>
    new Journal(join(folder, name), name, { recorded: readRecordedRun(file) });
  writeFileSync(file, "");
  const first = resumeIn("first");
  await runPieces([pieceWith("kept", "false"), ...pieces, pieceWith("failed", "false")], 1, first);
  recordRun(pieces, first, file);
  const second = resumeIn("second");
  await runPieces([pieceWith("failed later", "false")], 1, second);
  recordRun(pieces, second, file);

  const third = resumeIn("third");
  const outcomes = pieces
    .with(1, pieceWith("changed", "true", "other"))
    .map((piece) => third.outcomeOf(piece));
  expect(third.firstSeed).toBe(first.firstSeed);
  expect(outcomes.map(({ status }) => status)).toEqual(["passed", "missing", "missing", "missing"]);
  expect(summaryOf(outcomes, 4, "third")).toContain(
    "1 passed at first, with the same inputs\n  1 passed after a failed attempt",
  );
});

test("--this-commit disregards a pass at another commit, although the inputs are the same", async () => {
  // This npm passes at once.
  writeFileSync(join(folder, "npm"), "#!/bin/sh\n", { mode: 0o755 });
  const tool = ["env", `PATH=${folder}:${process.env["PATH"]}`, process.execPath, "tools/all-tests.mjs"];
  const file = join(folder, "outcomes.jsonl");
  const runPiece = async () => {
    const printed = await run(CURRENT, ...tool, "^bugs:core$", "--this-commit", "--folder", folder);
    expect(printed).toMatch(/1 passed at \S+, this checkout/);
    return JSON.parse(readFileSync(file, "utf8").trim().split("\n").at(-1) ?? "");
  };
  const first = await runPiece();
  writeFileSync(file, `${JSON.stringify({ ...first, commit: "aaaa" })}\n`);
  expect((await runPiece()).digest).toBe(first.digest);
});

test("the parts of a run have every piece once, and about the same duration", () => {
  const passes = Object.entries({ a: 10, b: 100, c: 20, d: 10 }).map(([name, seconds]) => ({
    name,
    seconds,
  }));
  const pieces = [..."abcde"].map((name) => ({ name }));
  const namesIn = (part: number) => partOf(pieces, passes, part, 2).map(({ name }: { name: string }) => name);
  expect([namesIn(1), namesIn(2)]).toEqual([["b"], ["a", "c", "d", "e"]]);
});
