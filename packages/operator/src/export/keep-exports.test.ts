import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FORMAT_NAME } from "@destiny/node/host/export/first-line";
import { bytesOf, ExportBed, treeOf } from "@destiny/testkit/node/export-bed";
import { expect, onTestFinished, test } from "vitest";
import { NoRoomError } from "./export-file.ts";
import { keepExports } from "./keep-exports.ts";

const OTHERS = ["notes.export", "rescue.destiny"];

// The disk and the next export are measured in earlier exports. A size of 0 stands for a cluster that is down.
test.each([
  ["the newest are kept", 20, 1, "2 3 4 5"],
  ["a failure deletes no export", 20, 0, "1 2 3 4"],
  ["a full disk gets room, also for its replica", 4, 1, "3 4 5"],
  ["a state that has grown gets more room", 6, 5, "4 5"],
  ["the last export stays if the next is too large", 6, 6, "4"],
  ["an export that would fill the disk is not begun", 1.5, 0.5, "4"],
])("%s", async (_, disk, size, left) => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-keep-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const names = [...OTHERS, ".0.export-0123abcd", "1.export", "2.export", "3.export", "4.export"];
  for (const [time, name] of names.entries()) {
    writeFileSync(join(folder, name), time === 0 ? "no export" : FORMAT_NAME);
    utimesSync(join(folder, name), time, time);
  }
  const out = join(folder, "5.export");
  const free = (): number => disk + OTHERS.length - readdirSync(folder).length;
  const keeping = { out, count: 4, log: () => undefined, freeBytes: () => free() * FORMAT_NAME.length };
  const isSaved = await keepExports(keeping, async () => {
    if (size === 0) throw new Error("no answer");
    if (size > free()) throw new NoRoomError("full");
    writeFileSync(out, FORMAT_NAME);
    return true;
  }).catch(() => false);
  expect(isSaved).toBe(left.endsWith("5"));
  expect(readdirSync(folder).sort()).toEqual([...left.split(" ").map((day) => `${day}.export`), ...OTHERS]);
});

// A name that ends with ! stands for an incomplete export. The new export is number 9, and three are kept.
test.each([
  ["an incomplete export deletes nothing", 20, "1 2 3 4!", "1 2 3 4! 9!"],
  ["incomplete exports make room first", 6, "1 2 3! 4! 5!", "1 2 4! 5! 9!"],
  ["the newest whole export never makes room", 3, "1 2 3! 4!", "2 4! 9!"],
  ["incomplete exports expire, and displace no whole one", 20, "1 2 3 4! 5! 6!", "2 3 5! 6! 9"],
])("%s", async (_, disk, before, after) => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-keep-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const namesOf = (list: string) =>
    list.split(" ").map((each) => `${each[0]}.export${each.endsWith("!") ? ".incomplete" : ""}`);
  for (const [time, name] of namesOf(before).entries()) {
    writeFileSync(join(folder, name), FORMAT_NAME);
    utimesSync(join(folder, name), time, time);
  }
  const out = join(folder, "9.export");
  const freeBytes = (): number => (disk - readdirSync(folder).length) * FORMAT_NAME.length;
  const isWhole = after.endsWith("9");
  const outcome = await keepExports(
    { out, count: 3, log: () => undefined, freeBytes },
    async (incompleteOut) => {
      writeFileSync(isWhole ? out : incompleteOut, FORMAT_NAME);
      if (!isWhole) throw new Error("incomplete");
      return "whole";
    },
  ).catch((error: Error) => error.message);
  expect(outcome).toBe(isWhole ? "whole" : "incomplete");
  expect(readdirSync(folder).sort()).toEqual(namesOf(after));
});

test("the newest whole export is told by its contents, and not by its name", async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-keep-"));
  const bed = await ExportBed.make();
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
    bed.remove();
  });
  const tree = treeOf(0);
  const whole = bytesOf(await bed.header(tree), tree);
  for (const [time, bytes] of [whole, whole, whole.subarray(0, -1), whole.subarray(0, -1)].entries()) {
    writeFileSync(join(folder, `${time}.export`), bytes);
    utimesSync(join(folder, `${time}.export`), time, time);
  }
  const keeping = { out: join(folder, "4.export"), count: 14, log: () => undefined, freeBytes: () => 0 };
  await expect(keepExports(keeping, async () => undefined)).rejects.toThrow(NoRoomError);
  expect(readdirSync(folder).sort()).toEqual(["1.export", "3.export"]);
});
