import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openWan, WAN_NAMES } from "./wan.ts";

let folder = "";

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "wan-"));
});

afterAll(() => rmSync(folder, { recursive: true }));

function file(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

test("those that come with the package open, and are square", () => {
  for (const name of WAN_NAMES) {
    const { regions, delays, rates } = openWan(name);
    expect(delays.map((row) => row.length)).toEqual(regions.map(() => regions.length));
    expect(rates.map((row) => row.length)).toEqual(regions.map(() => regions.length));
  }
});

test("azure is the paper's: ten regions, the primary's first, half of 222 ms and 400 Mb/s to Asia, 6 Gb/s at home", () => {
  const { regions, delays, rates, interfaceRate } = openWan("azure");
  expect([regions[0], regions[9], regions.length]).toEqual(["eastus", "southeastasia", 10]);
  expect([delays[0]?.[9], delays[9]?.[0], delays[0]?.[0]]).toEqual([111_000, 111_500, 500]);
  expect(rates[0]?.[9]).toBeCloseTo(402.7, 1);
  expect(rates[2]?.[9]).toBe(400);
  expect([rates[3]?.[3], interfaceRate]).toEqual([6_000, 6_000]);
});

test("a uniform WAN has the same latency between all regions", () => {
  expect(openWan("uniform:30").delays).toEqual([[15_000]]);
});

test("a table of one's own, asymmetric if one likes", () => {
  const path = file("mine.csv", "# measured by me\n,a,b\na,1,20\nb,40,1\n\n");
  expect(openWan(path)).toMatchObject({
    regions: ["a", "b"],
    delays: [
      [500, 10_000],
      [20_000, 500],
    ],
  });
});

const EXPECTED = {
  regions: ["Zürich", "Genève"],
  delays: [
    [500, 10_250],
    [20_000, 617],
  ],
};

test.each([
  ["commas", ",Zürich,Genève\nZürich,1,20.5\nGenève,40,1.234\n"],
  ["semicolons and commas in fractions", ";Zürich;Genève\r\nZürich;1;20,5\r\nGenève;40;1,234\r\n"],
  ["tabs", "\tZürich\tGenève\nZürich\t1\t20,5\nGenève\t40\t1,234\n"],
  ["quotes", '"","Zürich","Genève"\n"Zürich","1","20,5"\n"Genève","40","1,234"\n'],
  [
    "a title, empty lines and columns, a note",
    "Round trips\n,,,\n,Zürich,Genève,\nZürich,1,20.5,\n\nGenève,40,1.234,\nby us,,,\n",
  ],
  ["the delimiter in the first line", "sep=;\n;Zürich;Genève\nZürich;1;20.5\nGenève;40;1.234\n"],
  ["accents apart from their letters", ",Zürich,Genève\nZürich,1,20.5\nGenève,40,1.234\n".normalize("NFD")],
  ["a mark at the start", "\uFEFF,Zürich,Genève\nZürich,1,20.5\nGenève,40,1.234\n"],
  ["rows in another order, and units", "ms,Zürich,Genève\nGenève,40 ms,1.234 ms\nZürich,1 ms,20.5 ms\n"],
  ["no cell above the rows' names", "Zürich,Genève\nZürich,1,20.5\nGenève,40,1.234\n"],
  ["mixed line ends", ",Zürich,Genève\nZürich,1,20.5\r\nGenève,40,1.234\r"],
  ["mixed line ends and quotes", ',Zürich,Genève\r\nZürich,1,"20.5"\nGenève,40,"1.234"\r\n'],
  ["headings in another letter case", ";Zürich;Genève\nZÜRICH;1;20,5\ngenève;40;1,234\n"],
  [
    "another letter case and no cell above the rows' names",
    "Zürich,Genève\nzürich,1,20.5\nGENÈVE,40,1.234\n",
  ],
])("a table as spreadsheets save it is read, with %s", (_, text) => {
  expect(openWan(file("table.csv", text))).toMatchObject(EXPECTED);
  expect(openWan(file("table.txt", text))).toMatchObject(EXPECTED);
});

test.each([
  ["short.csv", ",a,b\na,1,20\nb,40\n", 'the row of "b" must have 2 times'],
  ["names.csv", ",a,b\na,1,20\nc,40,1\n", 'line 3 is of "c", which the first line does not name: a, b'],
  ["hole.csv", ",a,b\na,1,\nb,40,1\n", 'line 2 has nothing for "b", and not a time in milliseconds'],
  ["words.csv", ",a,b\na,1,far\nb,40,1\n", 'line 2 has "far" for "b", and not a time'],
  ["clear.csv", ";a;b\na;1;1,234\nb;40;1\n", 'line 2: "1,234" may be a fraction or thousands'],
  ["less.csv", ",a,b\na,1,2\n", "2 regions need 2 rows, not 1"],
  ["twice.csv", ",a,a\na,1,2\na,2,1\n", "two regions have the same name"],
  ["empty.csv", "", "it has no regions"],
  ["text.json", "rtt", "text.json is not JSON"],
  ["list.json", '{"regions":["a"]}', '"rttMs" must be a list of rows of milliseconds'],
  ["rates.json", '{"regions":["a"],"rttMs":[[1]],"bandwidth":{}}', '"bandwidth" needs "interfaceMbps"'],
])("%s is refused with the reason", (name, text, reason) => {
  const path = file(name, text);
  expect(() => openWan(path)).toThrow(ConfigurationError);
  expect(() => openWan(path)).toThrow(reason);
});

test("an unknown name is refused with the names that there are", () => {
  expect(() => openWan("atlantis")).toThrow(/atlantis is missing: .*azure, aws, lan/);
});

test.each([
  ["azure@20mbit", "azure", 20],
  ["uniform:150@0.5Mbit", "uniform:150", 0.5],
  ["4mbit", "lan", 4],
])("%s has the delays of %s and links of %s Mbit/s", (name, table, interfaceRate) => {
  expect(openWan(name)).toMatchObject({ delays: openWan(table).delays, interfaceRate, namesRate: true });
});

test.each([
  ["lan@0mbit", "at least 0.1mbit"],
  ["lan@20", "as in lan@20mbit"],
])("the rate in %s is refused with advice", (name, advice) => {
  expect(() => openWan(name)).toThrow(advice);
});
