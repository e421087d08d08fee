import type { Genesis } from "@destiny/node/genesis/genesis";
import { WorkPeaks } from "@destiny/runtime/determinism/output/work-peaks";
import { expect, test } from "vitest";
import { forecastOf } from "./work-forecast.ts";

const LIMITS = { 1: 200_000, 2: 50_000, 3: null };
const answer = (...peaks: unknown[]): string => JSON.stringify({ since: 1.8e12, peaks, limits: LIMITS });

function forecast(texts: string[], version = "1", parameters: object = {}): string {
  const next = { service: { name: "shop", version }, parameters: { featureLevel: 9, ...parameters } };
  return forecastOf(texts, next as Genesis, 1).lines.join("\n");
}

test("counted calls are compared with the limit that follows the upgrade", () => {
  const texts = [answer(["report", 20_000, 450_000, 0], ["sum", 40_000, 50_000, 0], ["sell", 50, 90, 0])];
  expect(forecast(texts)).toMatch(/upgrade:\n {2}report: about 75%\nCalls fail/);
  expect(forecast(texts, "2")).toMatch(/\n {2}report: about 300%\n {2}sum: about 80%\nCalls fail/);
  expect(forecast(texts, "1", { limitsLevel: 7 })).toBe(
    "no function has used half of the limit of work that it has after this upgrade; nothing is known of calls before 2027-01-15T08:00Z",
  );
  expect(forecast(texts, "3")).toBe("");
});

test("where sizes were not counted, the time stands in for them", () => {
  const texts = [answer(["report", 20_000, 0, 120], ["yearly", 20_000, 0, 840])];
  expect(forecast(texts, "1", { limitsLevel: 7 })).toMatch(/upgrade:\n {2}yearly: about 80%\nCalls fail/);
  expect(forecast(texts)).toContain("report: about 80%");
});

test("the time of a call counts only if its sizes were not counted, and then also after a raise", () => {
  const peaks = new WorkPeaks();
  const call = { name: "report", rowsRead: 0, workShare: 0.1, units: 20_000 };
  peaks.add({ ...call, millis: 5_000, withSizes: 30_000 });
  expect(forecast([answer(...peaks.record.peaks)])).toContain("no function has used half");
  peaks.add({ ...call, millis: 120, withSizes: undefined });
  expect(forecast([answer(...peaks.record.peaks)])).toContain("report: about 80%");
});

test("one replica's figures suffice, and a faulty one can neither hide a function nor end the command", () => {
  const faulty = [
    "null",
    answer(["a", "b"]),
    answer(["report", 0, 0, 0], ["\u001b[2J", 1e300, 0, 0]),
    JSON.stringify({ since: 0, peaks: [], limits: { 1: null } }),
    JSON.stringify({ since: "2027-01-01", peaks: [] }),
    JSON.stringify({ since: 1e99, peaks: [] }),
    JSON.stringify({ since: 0, peaks: [], limits: { 1: -1 } }),
    JSON.stringify({ since: 0, peaks: [], limits: { 1: Array(130_000).fill(1) } }),
  ];
  const said = forecast([...faulty, answer(["report", 150_000, 0, 0])]);
  expect(said).toContain("report: about 75%");
  expect(said).not.toContain("\u001b");
});

test("a function of the next version is over its limit by one replica's figures, but not by its names or limits", () => {
  const next = { service: { name: "shop", version: "2" }, parameters: { featureLevel: 10 } } as Genesis;
  const report = (limit: number, names: string[], ...peaks: unknown[]): string =>
    JSON.stringify({ since: 0, peaks, limits: { 2: limit }, functions: { 2: names } });
  const names = ["report", "sum", "sell"];
  const texts = [
    report(50_000, names, ["report", 50_001, 0, 0], ["sum", 49_999, 0, 0], ["removed", 90_000, 0, 0]),
    report(50_000, names, ["sell", 10, 0, 0], ["removed", 90_000, 0, 0]),
    report(1, ["invented"], ["invented", 1e9, 0, 0]),
  ];
  expect(forecastOf(texts, next, 2).overLimit).toEqual(["report"]);
});

test("the forecast says why nothing is known", () => {
  expect(forecast(["", ""])).toMatch(/not known.*only to a --key that may read the history/);
  expect(forecast([answer()])).toMatch(/not known.*since 2027-01-15T08:00Z, and have seen no call/);
  expect(forecast([answer(["sell", 1, 1, 0])], "4")).toMatch(
    /not known.*too few replicas have version 4 yet/,
  );
});
