import type { CollectionProgress } from "@destiny/core/service/interface/background-work";
import { expect, test } from "vitest";
import { conversionRemarksOf } from "../live/conversion-remarks.ts";
import { ConversionLog } from "./conversion-log.ts";

const SUMMING: CollectionProgress = {
  collection: "bills",
  isRunning: true,
  total: 2_000,
  remaining: 1_500,
  failed: 0,
  failures: [],
  versions: [],
  building: ["byDay"],
  dropping: [],
  summing: ["fee"],
};
const FAILED = {
  ...SUMMING,
  isRunning: false,
  remaining: 1,
  failed: 1,
  failures: [{ key: "a", error: "why" }],
};

const remarkOn = (progress: CollectionProgress) =>
  conversionRemarksOf([{ conversions: [progress] } as never]).join();

test("the log has one line when the work begins and ends, and for each failure", () => {
  const lines: string[] = [];
  const log = new ConversionLog((_, text, fields) => lines.push(`${text}: ${Object.values(fields ?? {})}`));
  for (const each of [SUMMING, SUMMING, FAILED, FAILED]) log.observe([each]);
  log.observe([]);
  expect(lines).toEqual([
    "background steps run: Collection bills: building the index byDay and adding up fee, 500 of 2,000 entries (25%) done.",
    "an entry has failed: why",
    "background steps have ended: bills",
  ]);
});

test("the status names the sums that failed entries hold up", () => {
  expect(remarkOn(FAILED)).toContain("lookups in the index byDay and sums of fee are refused");
});

test("the status and the log show the move after a raise", () => {
  const move = { movedBytes: 1_024, remainingBytes: 3_072 };
  const remark = "The data moves into the form of the new feature level: 25% done, 3 KiB left.";
  expect(conversionRemarksOf([{ conversions: [], move } as never])).toEqual([remark]);
  expect(conversionRemarksOf([{ move: { ...move, remainingBytes: 0 } } as never]).join()).toContain(
    "only indexes are left",
  );
  const lines: string[] = [];
  const log = new ConversionLog((_, text, fields) =>
    lines.push([text, ...Object.values(fields ?? {})].join(": ")),
  );
  for (const each of [undefined, move, move, undefined, undefined]) log.observeMove(each);
  expect(lines).toEqual([`background steps run: ${remark}`, "the data has moved"]);
});
