import * as fc from "fast-check";
import { expect, test } from "vitest";
import { csvCell, csvLine, markedText } from "./csv-text.ts";

test("what a spreadsheet would run or convert is marked, and other values stay as they are", () => {
  const formulas = ["=1+1", "+cmd", "-a", "@SUM(A1)", " =A1", "＝A1", "#N/A"];
  for (const text of [
    ...formulas,
    "007",
    "4111111111111111",
    "1e5",
    "1-2",
    "MARCH1",
    "$5",
    "TRUE",
    "null",
    "",
  ])
    expect(csvCell(text)).toBe(`'${text}`);
  expect(csvLine(["o-17", 'a,"b"', -1.234, true, null, undefined, [1], 2 ** 53 - 1])).toBe(
    `o-17,"a,""b""",-1.2340,true,null,,[1],'9007199254740991\n`,
  );
  expect(["'s-Hertogenbosch", "'90s"].map(markedText)).toEqual([undefined, undefined]);
});

test("every text comes back, and its cell has no control character and begins no formula", async () => {
  const unit = fc.constantFrom(..."'\"=;,\n\r\t 0ea\\\u001b\u009b\u202e\ud800");
  const holds = (text: string): void => {
    const cell = Buffer.from(csvCell(text)).toString();
    expect(markedText(cell) ?? cell).toBe(text);
    expect(JSON.parse(csvCell([text]))).toEqual([text]);
    expect(cell + csvCell([text])).not.toMatch(/(?!\n)[\p{Cc}\u202e]|(^|[;\n])[ "]*=/u);
  };
  await fc.assert(fc.property(fc.string({ unit, maxLength: 5 }), holds), { numRuns: 3_000 });
});
