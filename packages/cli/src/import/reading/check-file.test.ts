import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jsonSchemaOf } from "@destiny/core/service/values/standard-schema";
import { afterAll, expect, test } from "vitest";
import { z } from "zod";
import { csvLine } from "../../output/csv-text.ts";
import { Argument } from "./argument.ts";
import { checkFile } from "./check-file.ts";
import { type ReadingOptions, type Row, reasonHeadingOf } from "./table.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-rows-"));
const path = join(folder, "rows");
afterAll(() => rmSync(folder, { recursive: true }));

const Item = z.object({ itemId: z.string(), price: z.number() });
const [DATE, TIME] = [z.iso.date(), z.iso.datetime()];

async function read(content: string | Buffer, schema: z.ZodType = Item, options: ReadingOptions = {}) {
  writeFileSync(path, content);
  const [lines, rows]: [string[], Row[]] = [[], []];
  const reporter = { line: (text: string) => lines.push(text), update: () => undefined };
  const file = await checkFile(
    path,
    new Argument(jsonSchemaOf(schema, "input") ?? {}),
    options,
    reporter,
  ).catch((error) => Promise.reject(new Error([...lines, error.message].join("\n"))));
  for await (const some of file.rows()) rows.push(...some);
  return { file, rows, values: rows.map(({ value }) => value) };
}

const readCell = (cell: string, x: z.ZodType, options?: ReadingOptions) =>
  read(`n;x\n1;"${cell.replaceAll('"', '""')}"`, z.object({ n: z.int(), x }), options);

test.for<[string, z.ZodType, unknown, ReadingOptions?]>([
  ["007", z.string(), "007"],
  ['="007"', z.string(), "007"],
  [" a\nb ", z.string(), " a\nb "],
  ["12345678901234567890", z.string(), "12345678901234567890"],
  ["0,125", z.number(), 0.125],
  ["−1.234,5", z.number(), -1234.5],
  ["12,34,567.5", z.number(), 1234567.5],
  ["1\u202f234", z.int(), 1234],
  ["1.234", z.number(), 1.234, { decimal: "point" }],
  ["1.234", z.number(), 1234, { decimal: "comma" }],
  ["1.775E+01", z.number(), 17.75],
  ["1e-7", z.number(), 1e-7],
  ["2", z.literal([1, 2]), 2],
  ["FALSE", z.boolean(), false],
  ["", z.int().nullable(), null],
  ["", z.int().default(3), undefined],
  ["", z.string(), ""],
  ["[1]", z.array(z.int()), [1]],
  ["007", z.union([z.string(), z.int()]), "007"],
  ["45000", z.json(), 45000],
  ["2023-03-15", z.coerce.date(), "2023-03-15"],
  ["", z.coerce.date().nullable(), null],
  ["13/2/2024", DATE, "2024-02-13"],
  ["2/2/2024 0:00", DATE, "2024-02-02"],
  ["Feb 1, 2024", DATE, "2024-02-01", { dates: "dmy" }],
  ["01/02/2024", DATE.nullable(), "2024-01-02", { dates: "mdy" }],
  ["2024-02-01 12:30 AM", TIME, "2024-01-31T23:30:00Z", { utcOffset: "+01:00" }],
  ["2024-02-01 10:00:00.123456+02", z.iso.datetime({ offset: true }), "2024-02-01T10:00:00.123456+02:00"],
  ["A", z.string().regex(/a/i), "A", { typesOnly: true }],
])("the cell %j has its value, also in a file of refused rows", async ([cell, x, value, options]) => {
  const { file, rows, values } = await readCell(cell, x, options);
  expect(values).toEqual([{ n: 1, x: value }]);
  const heading = reasonHeadingOf(file.digest);
  const refused = file.table.refusedHeader(heading) + rows[0]?.refusedLine(heading, 'a;"b"\n');
  expect((await read(refused, z.object({ n: z.int(), x }), options)).values).toEqual(values);
});

test.for<[string, z.ZodType, string, ReadingOptions?]>([
  ["1.234", z.number(), "is 1.234 with --decimal point, and 1234 with --decimal comma"],
  ["1,000", z.int(), "--decimal"],
  ["1.5", z.number(), "does not fit --decimal comma", { decimal: "comma" }],
  ["9007199254740993", z.number(), "would be rounded"],
  ["1.23457E+11", z.int(), "rounded by a spreadsheet"],
  ["1,2,3", z.number(), "is no number"],
  ["0x10", z.number(), "is no number"],
  ["5%", z.number(), "is no number"],
  [" ", z.number(), "is empty"],
  ["4", z.int().max(3), "Too big"],
  ["ada", z.email(), 'the format "email"'],
  ["maybe", z.boolean(), "neither"],
  ["01/02/2024", DATE, "--dates dmy or --dates mdy"],
  ["01/02/2024", z.coerce.date(), "no single type"],
  ["45000", z.coerce.date(), "names no type"],
  ["45000.5", z.coerce.date().nullable(), "names no type"],
  ["null", z.coerce.date(), "names no type"],
  ["", z.coerce.date(), "is empty"],
  ["13/02/2024", DATE, "no day", { dates: "mdy" }],
  ["2023-02-29", DATE, "no day"],
  ["13/02/24", DATE, "four digits"],
  ["45292", DATE, "is no date"],
  ["2024-02-01 10:00", DATE, "is no date"],
  ["2024-02-01 10:00", TIME, "no time zone"],
])("the cell %j is a mistake", async ([cell, x, words, options]) => {
  await expect(readCell(cell, x, options)).rejects.toThrow(new RegExp(`^row 2, column "x": .*${words}`));
});

test.for<[string, string | Buffer, ReadingOptions?]>([
  ["a title and empty rows", "Price, by item;;\r\n;;\r\nItem ID;PRICE;\r\n\r\né€;1,5;\r\n;;\r\n"],
  ["UTF-16 and tabs", Buffer.from("\ufeffprice\titem_id\r1.5\té€", "utf16le")],
  ["Windows-1252", Buffer.from("itemId|price\n\xe9\x80|1.5", "latin1"), { encoding: "windows-1252" }],
  ["other headings", "Nr,price,note\né€,1.5,x", { column: new Map([["Nr", "itemId"]]), ignore: ["note"] }],
  ["spaces after separators", "price, itemId\n1.5, é€"],
  ["JSON Lines", '\ufeff\r\n{"itemId":"é€","price":1.5}\r\n\r\n'],
])("a file with %s is read for one row and for lists", async ([, content, options]) => {
  for (const schema of [Item, z.array(Item.meta({ id: "Item" })), z.object({ items: z.array(Item) })])
    expect((await read(content, schema, options)).values).toEqual([{ itemId: "é€", price: 1.5 }]);
});

test.for<[string, string | Buffer]>([
  ["row 4: the header has 2 cells, and this row has 3", 'itemId,price\n"a\nb",1\n\nc,1,5'],
  ["row 2: column 3 has a value and no heading", "itemId,price,\nc,1,5"],
  ['row 3, column "price": a quotation mark', 'itemId,price\na,1\nb,"2\nc,3'],
  ["row 1: it fits the columns, and is above the header", "a,1\nitemId,price\nz,2"],
  ["row 2: it repeats the header", "itemId,price\nitemId,price"],
  ['column "note": the command takes only itemId, price', "itemId,price,note"],
  ["two columns for price", "itemId,price,Price"],
  ["no column for price", "itemId\na"],
  ["is a header", "a,1"],
  ["--encoding", Buffer.from("itemId,price\n\xe9,1", "latin1")],
  ["give each row one line", '{\n"itemId":"a"}'],
  ["row 1: ", '{"itemId":"\\ud800","price":1}'],
  ["workbook", "PK\x03\x04"],
  [
    'row 2: the line has a number in "price" that would be rounded',
    '\n{"itemId":"a","price":9007199254740993}',
  ],
  ['row 1, column "note"', '{"itemId":"a","price":1,"note":1}'],
  ['row 1, column "price": Invalid input', '{"itemId":"a","price":"1"}'],
])("a file is refused with: %s", async ([words, content]) => {
  await expect(read(content, z.array(Item))).rejects.toThrow(words);
});

test("headings with dots fill nested objects, and texts that were marked for spreadsheets come back", async () => {
  const cities = ["=1+1", "007", "", "null", null, "'s-Hertogenbosch", "\u001b[0m"];
  const content = ["Address.City", ...cities].map((city) => csvLine([city])).join("");
  const { values } = await read(content, z.object({ address: z.object({ city: z.string().nullable() }) }));
  expect(values).toEqual(cities.map((city) => ({ address: { city } })));
});

test("a refused row has no formula", async () => {
  const { rows } = await read("itemId,price,note\n=A1,-2,@B1", Item, { ignore: ["note"] });
  expect(rows[0]?.refusedLine("", "=C1")).toBe("'=A1,-2,'@B1,'=C1\n");
});

test("a file that changes after its check gives no changed row", async () => {
  const { file } = await read("itemId,price\na,1\n");
  writeFileSync(path, "itemId,price\na,2\n");
  await expect(file.rows()[Symbol.asyncIterator]().next()).rejects.toThrow(
    "has changed since it was checked",
  );
});
