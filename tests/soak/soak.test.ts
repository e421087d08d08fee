import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { expect, test } from "vitest";
import { runCommand } from "./run-command.ts";
import { type Piece, Schedule } from "./schedule.ts";

const piecesOf = (kind: string, count: number, isAloneInKind = false): Piece[] =>
  Array.from({ length: count }, (_, at) => ({
    kind,
    name: `${kind} ${at}`,
    isAloneInKind,
    command: () => [],
  }));
const newLog = (): string => join(mkdtempSync(join(tmpdir(), "soak-")), "piece.log");

test("each kind gets the same time, and runs all its pieces before it repeats one", () => {
  const schedule = new Schedule([...piecesOf("short", 50), ...piecesOf("long", 5)], new Random(1));
  const names: string[] = [];
  for (let drawn = 0; drawn < 55; drawn += 1) {
    const piece = present(schedule.begin(), "a piece");
    names.push(piece.name);
    schedule.end(piece, piece.kind === "long" ? 10 : 1);
  }
  expect(new Set(names).size).toBe(55);
});

test("no piece begins beside one that must be alone in its kind", () => {
  const schedule = new Schedule(piecesOf("clusters", 3, true), new Random(1));
  const first = present(schedule.begin(), "a piece");
  expect(schedule.begin()).toBeUndefined();
  schedule.end(first, 1);
  expect(schedule.begin()?.kind).toBe("clusters");
});

test.each([
  ["exit 0", "passed"],
  ["exit 3", "failed"],
  ["kill -KILL $$", "failed"],
])("a command that ends by %s has %s, and its log repeats it", async (ending, outcome) => {
  const log = newLog();
  const command = ["sh", "-c", `echo output; ${ending}`];
  expect(await runCommand(command, log, new AbortController().signal)).toBe(outcome);
  expect(readFileSync(log, "utf8").split("\n").slice(0, 2)).toEqual([command.join(" "), "output"]);
});

test("the end of the soak stops a command and its children, and is no failure", async () => {
  const log = newLog();
  const end = new AbortController();
  const outcome = runCommand(["sh", "-c", "sleep 1000 & echo $!; wait"], log, end.signal);
  const child = () => readFileSync(log, "utf8").split("\n")[1];
  await expect.poll(child).toMatch(/^\d+$/);
  end.abort();
  expect(await outcome).toBe("stopped");
  await expect.poll(() => existsSync(`/proc/${child()}/cwd`)).toBe(false);
});

test("a soak that ends while a command is starting stops that command", async () => {
  const end = new AbortController();
  const outcome = runCommand(["sleep", "1000"], newLog(), end.signal);
  end.abort();
  expect(await outcome).toBe("stopped");
});
