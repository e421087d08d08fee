import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jsonSchemaOf } from "@destiny/core/service/values/standard-schema";
import { afterAll, expect, test } from "vitest";
import { z } from "zod";
import { csvLine } from "../../output/csv-text.ts";
import { ALL_DOUBTS, type DoubtKind } from "../doubts.ts";
import { Argument } from "./argument.ts";
import { checkFile } from "./check-file.ts";
import { type ReadingOptions, type Row, reasonHeadingOf } from "./table.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-rows-"));
const path = join(folder, "rows");
afterAll(() => rmSync(folder, { recursive: true }));

const Item = z.object({ itemId: z.string(), price: z.number() });
const DATE = z.iso.date();
const TIME = z.iso.datetime();
const zoneOf = (zone: string, name = "") => new Map([[name, zone]]);

async function read(content: string | Buffer, schema: z.ZodType = Item, options: ReadingOptions = {}) {
  writeFileSync(path, content);
  const lines: string[] = [];
  const rows: Row[] = [];
  const reporter = { line: (text: string) => lines.push(text), update: () => undefined };
  const file = await checkFile(
    path,
    new Argument(jsonSchemaOf(schema, "input") ?? {}),
    options,
    reporter,
  ).catch((error) => Promise.reject(new Error([...lines, error.message].join("\n"))));
  for await (const some of file.rows()) rows.push(...some);
  return { file, lines, rows, values: rows.map(({ value }) => value) };
}

const readCell = (cell: string, x: z.ZodType, options?: ReadingOptions) =>
  read(`n;x\n1;"${cell.replaceAll('"', '""')}"`, z.object({ n: z.int(), x }), options);

test.for<[string, z.ZodType, unknown, ReadingOptions?]>([
  ["007", z.string(), "007"],
  ['="007"', z.string(), "007"],
  ["'4000123412341234'", z.string(), "4000123412341234"],
  ["'4000123412341234' ", z.string(), "4000123412341234"],
  ["2024-07-15 10:00:00 +0200 CEST", TIME, "2024-07-15T08:00:00Z"],
  ["2024-07-15T10:00[Europe/Berlin]", TIME, "2024-07-15T08:00:00Z"],
  ["'-68.32'", z.number(), -68.32],
  ["2030010112345678\t", z.string(), "2030010112345678"],
  ["\tT2030A1", z.string(), "T2030A1"],
  ["'007\t", z.string(), "007"],
  ["'\"6'\"", z.string(), "6'"],
  ["'tis the dogs'", z.string(), "'tis the dogs'"],
  ["\tindented", z.string(), "\tindented"],
  ["2024-01-15 10:00", TIME, "2024-01-15T09:00:00Z", { timeZone: zoneOf("Europe/Berlin") }],
  ["2024-07-15 10:00", TIME, "2024-07-15T08:00:00Z", { timeZone: zoneOf("Europe/Berlin") }],
  ["2024-07-15 10:00 PM America/New_York", TIME, "2024-07-16T02:00:00Z", { timeZone: zoneOf("UTC") }],
  ["2024-10-27T02:30:00+01:00[Europe/Berlin]", TIME, "2024-10-27T01:30:00Z"],
  ["2024-07-15 10:00 am pdt", TIME, "2024-07-15T17:00:00Z", { timeZone: zoneOf("-07:00", "PDT") }],
  ["2024-07-15 10:00:00 GMT+5:30", TIME, "2024-07-15T04:30:00Z"],
  ["2024-07-15 10:00 PST", DATE, "2024-07-15", { dropTime: true }],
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
  ["December 12.2024", DATE, "2024-12-12"],
  ["2/2/2024 0:00", DATE, "2024-02-02"],
  ["Feb 1, 2024", DATE, "2024-02-01", { dates: "dmy" }],
  ["01/02/2024", DATE.nullable(), "2024-01-02", { dates: "mdy" }],
  ["2024-02-01 12:30 AM", TIME, "2024-01-31T23:30:00Z", { timeZone: zoneOf("+01:00") }],
  ["2024-02-01 10:00:00.123456+02", z.iso.datetime({ offset: true }), "2024-02-01T10:00:00.123456+02:00"],
  ["1.012,50-", z.number(), -1012.5],
  ["($1,012.50)", z.number(), -1012.5, { unit: ["$"] }],
  ["- 12,50 €", z.number(), -12.5, { unit: ["€"] }],
  ["Fr.1'200.-", z.int(), 1200, { unit: ["Fr."] }],
  ["-.5", z.number(), -0.5],
  ["12.50DR", z.number(), -12.5, { unit: ["CR"], negative: ["DR"] }],
  ["Nein", z.boolean(), false],
  ["\\N", z.string().nullish(), null, { null: ["\\N"] }],
  ["'NULL", z.string().nullish(), "NULL", { null: ["NULL"] }],
  ["00000000", DATE.optional(), undefined, { null: ["00000000"] }],
  ["20120102", DATE, "2012-01-02", { dates: "dmy" }],
  ["20122012", DATE, "2012-12-20"],
  ["99991231", DATE, "9999-12-31"],
  ["22.02.69", DATE, "2069-02-22", { dates: "dmy", firstYear: 1970 }],
  ["700222", DATE, "1970-02-22", { dates: "ymd", firstYear: 1970 }],
  ["22FEB2026", DATE, "2026-02-22"],
  ["1. März 2026", DATE, "2026-03-01"],
  ["45292", DATE, "2024-01-01", { serialDates: "1900" }],
  ["2/13/2024 12:00:00 AM", DATE, "2024-02-13"],
  ["2024-02-01 23:00", DATE, "2024-02-01", { dropTime: true }],
  ["43830,75", TIME, "2024-01-01T18:00:00Z", { serialDates: "1904", timeZone: zoneOf("+00:00") }],
  ["20240201103000 CET", TIME, "2024-02-01T09:30:00Z"],
  ["2024-02-01-10.30.00.5", TIME, "2024-02-01T10:30:00.5Z", { timeZone: zoneOf("+00:00") }],
  ["2024-02-01", TIME, "2024-01-31T23:00:00Z", { timeZone: zoneOf("+01:00") }],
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
  ["45000\t", z.coerce.date(), "names no type"],
  ["45000.5", z.coerce.date().nullable(), "names no type"],
  ["null", z.coerce.date(), "names no type"],
  ["", z.coerce.date(), "is empty"],
  ["13/02/2024", DATE, "no day", { dates: "mdy" }],
  ["2023-02-29", DATE, "no day"],
  ["13/02/24", DATE, "four digits"],
  ["13/02/24", DATE, "--dates dmy, mdy or ymd", { firstYear: 2000 }],
  ["01022024", DATE, "--dates dmy or --dates mdy"],
  ["1 jui 2024", DATE, "no day"],
  ["00.00.0000", DATE.optional(), "--null '00.00.0000'"],
  ["NULL", z.int(), "needs one", { null: ["NULL"] }],
  ["5 USD", z.number(), "--unit 'USD'", { unit: ["EUR"] }],
  ["(-5)", z.number(), "more than one sign"],
  ["(5", z.number(), "is no number"],
  ["5-6", z.number(), "is no number"],
  ["45292", DATE, "--serial-dates 1900 for 2024-01-01, or --serial-dates 1904 for 2028-01-02"],
  ["2102", DATE, "is no complete date[^-]*2030-12-31\n"],
  ["2024-02-01 10:00", DATE, "is no date"],
  ["2024-02-01 10:00", TIME, "no time zone.*--time-zone"],
  ["2024-02-01 10:00 EST", TIME, "--time-zone EST=", { timeZone: zoneOf("Europe/Berlin") }],
  ["2024-10-27 02:30", TIME, "twice or never.*\\+02:00 or \\+01:00", { timeZone: zoneOf("Europe/Berlin") }],
  ["2024-03-31 02:30 Europe/Berlin", TIME, "twice or never"],
  ["2024-03-31 02:30 Europe/Atlantis", TIME, "unknown time zone"],
])("the cell %j is a mistake", async ([cell, x, words, options]) => {
  await expect(readCell(cell, x, options)).rejects.toThrow(new RegExp(`^row 2, column "x": .*${words}`));
});

test.for<[string, string | Buffer, ReadingOptions?]>([
  ["a title and empty rows", "Price, by item;;\r\n;;\r\nItem ID;PRICE;\r\n\r\né€;1,5;\r\n;;\r\n"],
  ["UTF-16 and tabs", Buffer.from("\ufeffprice\titem_id\r1.5\té€", "utf16le"), { encoding: "utf-16" }],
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
  ["workbook", "PK\x03\x04\x14\x00"],
  ["--encoding utf-16", Buffer.from("\ufeffitemId,price\na,1", "utf16le")],
  ["--encoding utf-16", Buffer.from("itemId,price\na,1", "utf16le")],
  [
    'row 2: the line has a number in "price" that would be rounded',
    '\n{"itemId":"a","price":9007199254740993}',
  ],
  ['row 1, column "note"', '{"itemId":"a","price":1,"note":1}'],
  ['row 1, column "price": Invalid input', '{"itemId":"a","price":"1"}'],
])("a file is refused with: %s", async ([words, content]) => {
  await expect(read(content, z.array(Item))).rejects.toThrow(words);
});

test.for<[string, string, ReadingOptions]>([
  ["--quotes loose", 'itemId,price\n24",1.5', { quotes: "loose" }],
  ["--quotes padded", 'itemId,price\n"24"""\t,\t"1.5"', { quotes: "padded" }],
  ["--quotes padded", '"itemId"\t,\t"price"\n"24"""\t,1.5', { quotes: "padded" }],
  ["--quotes padded", 'itemId\tprice\n"24""" \t "1.5"', { quotes: "padded" }],
  ['--ignore "#3"', 'itemId,price,in $US\n"24""",1.5,9', { ignore: ["#3"] }],
  ["--quotes none", 'itemId,price,\n24",1.5,"a', { quotes: "none", ignore: [""], accept: ["cells"] }],
  ["--quotes backslash", 'itemId,price\n"24\\"",1.5', { quotes: "backslash" }],
  ["--ragged-rows", 'itemId,price\n"24""",1.5,\n\x1a', { raggedRows: true }],
  ["--header", '"24""";1.5', { header: "itemId,price" }],
  ['--ignore "#3"', 'itemId,price,price\n"24""",1.5,9', { ignore: ["#3"] }],
  ["--ignore-others", 'itemId,a,price,b\n"24""",1,1.5,2', { ignoreOthers: true }],
  ["--to-row 2", 'itemId,price\n"24""",1.5\n\n1 row selected', { toRow: 2 }],
  ['--skip-row "itemId"', 'itemId,price\nitemId,price\n"24""",1.5', { skipRow: ["itemId"] }],
])("the message names %s, which reads the file and its refused rows", async ([flag, content, options]) => {
  await expect(read(content)).rejects.toThrow(flag);
  const { file, rows, values } = await read(content, Item, options);
  expect(values).toEqual([{ itemId: '24"', price: 1.5 }]);
  const heading = reasonHeadingOf(file.digest);
  const refused = file.table.refusedHeader(heading) + rows[0]?.refusedLine(heading, "no, never");
  expect((await read(refused, Item, options)).values).toEqual(values);
});

test("no separator is guessed, and a ragged row loses no value", async () => {
  await expect(read("a;1,5", Item, { header: "itemId,price" })).rejects.toThrow("give --separator");
  await expect(read("itemId,price\nc,1,5", Item, { raggedRows: true })).rejects.toThrow(
    "has a value and no heading",
  );
});

const cards = (ends: string): string =>
  [...ends].map((end, at) => `400012341234${at}23${end},${2 * at + 1}`).join("\n");

test.for<[string, DoubtKind, RegExp]>([
  ["4.00638E+12,1\n4E+12,1", "digits", /^row 2, column "itemId": .* lost digits.*also in row 3\)$/],
  ["123456789012345000,1", "digits", /after the 15th/],
  [cards("000"), "digits", /after the 15th.*rows 3, 4/],
  ["2-Sep,1", "codes", /into a date/],
  ["A-1,1\nMar-01,1", "codes", /into a date/],
  ["#REF!,1", "errors", /error of a spreadsheet: correct it/],
  ["\\N,1\n".repeat(13).trim(), "nulls", /rows 3, 4, .*, 12 and 2 later rows/],
  ["'DE89370400440532013000',1", "guards", /remove that mark/],
  ["`4000123412341234,1", "guards", /remove that mark/],
  ["''4000123412341234'',1", "guards", /remove that mark/],
  ["\u200e4000123412341234,1", "guards", /remove that mark/],
  ["a,1\nb,2\nTotal $US,3", "totals", /--skip-row 'Total \$US'/],
  ["MÃ¼ller,1", "encoding", /as UTF-8/],
  ["a,1\nTotal:,1\nb,1", "totals", /row 3: .*--skip-row "Total:"/],
  ["a,1\nb,2\nGraz Total,3\nc,5", "totals", /row 4: .*--skip-row "Graz Total"/],
  ["a,0.1\nb,0.2\n,0.3", "totals", /row 4, column "price": .*--to-row 3/],
  ["a,1\nb,1\nc,2\nRazem,4", "totals", /--to-row 4/],
])("the rows %j are refused until the doubt %s is accepted", async ([rows, kind, said]) => {
  const content = `itemId,price\n${rows}`;
  const others = ALL_DOUBTS.filter((each) => each !== kind);
  await expect(read(content, Item, { accept: others })).rejects.toThrow(`add --accept ${kind} to send`);
  const { lines, values } = await read(content, Item, { accept: [kind] });
  expect(lines.join("\n").replace(`accepted (${kind}): `, "")).toMatch(said);
  expect(values).toHaveLength(rows.split("\n").length);
});

test("a row of totals in JSON Lines is a doubt, and the advice leaves it out", async () => {
  const items = Object.entries({ a: 100, b: 300, Total: 400 }).map(([itemId, price]) => ({ itemId, price }));
  const content = items.map((item) => JSON.stringify(item)).join("\n");
  await expect(read(content)).rejects.toThrow(/row 3: .*--skip-row "Total".*--accept totals/s);
  expect((await read(content, Item, { skipRow: ["Total"] })).values).toEqual(items.slice(0, 2));
});

const LONG_IDS = Array.from({ length: 2_000 }, (_, at) => `${123_456_789_012_345_000n + BigInt(at)},1`);

test.for([
  "'NULL,1\nSÃO,2\nTotal Ltd,4",
  "12E45,1\n#12,1\nc,2\nd,4\ne,1",
  "a,5\nTotal Energies,5",
  "Jan-24,1\nFeb-24,1",
  "'s-Hertogenbosch,1\n'90s,1\n'4000123412341234,1",
  cards("0700351"),
  LONG_IDS.join("\n"),
])("the ordinary rows of case %# raise no doubt", async (rows) => {
  expect((await read(`itemId,price\n${rows}`)).lines).toEqual([]);
});

test.for(["1,100,a\n2,200,b\n3,300,", "1,10,a\n2,20,b\n3,30,c\n4,60,d"])(
  "a last row that is a sum by chance raises no doubt: %j",
  async (rows) => {
    const Line = z.object({ id: z.int(), sum: z.number(), note: z.string() });
    expect((await read(`id,sum,note\n${rows}`, Line)).lines).toEqual([]);
  },
);

test("many accepted doubts hide no other", async () => {
  const names = Array.from({ length: 120 }, (_, at) => `c${at}`);
  const Wide = z.object(Object.fromEntries(names.map((name) => [name, z.string()])));
  const content = [names, names.map(() => "NULL"), names.map(() => "#REF!")].join("\n");
  await expect(read(content, Wide, { accept: ["nulls"] })).rejects.toThrow("--accept errors");
});

const Voucher = z.object({
  text: z.string().optional(),
  sum: z.number().optional(),
  day: DATE.optional(),
});

test.for<[string, ReadingOptions, RegExp]>([
  [
    "day\n46074\n2102",
    { serialDates: "1900" },
    /^accepted \(\w+\): row 3, column "day": "2102" is read as 1905-10-02/,
  ],
  ["day\n'2102", { serialDates: "1900" }, /^accepted \(\w+\): row 2, .* is read as 1905-10-02/],
  ['day\n"=""2102"""', { serialDates: "1900" }, /^accepted \(\w+\): row 2, .* is read as 1905-10-02/],
  [
    "day\n210226\n41225\n150110",
    { serialDates: "1900", dates: "dmy", firstYear: 1970 },
    /^accepted \(\w+\): row 3, .* reads "41225" as a count of days/,
  ],
  ["day;text\n46074;41225\n46075;a", { serialDates: "1900" }, /^column "day": .*$/],
  [
    "day\n1.2.71\n13.2.55\n1.1.99",
    { dates: "dmy", firstYear: 1970 },
    /^column "day": the flags read "1.2.71" as 1971-02-01, up to "13.2.55" as 2055-02-13$/,
  ],
  ["text;sum\n1.234;1.234", { decimal: "comma" }, /^column "sum": the flags read "1.234" as 1234$/],
  ["day\n2024-01-31T23:00:00Z", { dropTime: true }, /^accepted \(\w+\): .* its day in UTC/],
  ["sum\n5 kg\n0\n500 g", { unit: ["g", "kg"] }, /^accepted \(\w+\): row 4, .* another unit than "5 kg"/],
  ["sum\n900\n1.5k", { unit: ["k"] }, /^accepted \(\w+\): row 3, .* another unit than "900"/],
  [
    "sum\n5 CR\n6 DR",
    { unit: ["CR"], negative: ["DR"] },
    /^column "sum": .*"6 DR" as -6, up to "5 CR" as 5$/,
  ],
  [
    "sum;text\nNA;NA\nNULL;NULL",
    { null: ["NA", "NULL"] },
    /^accepted \(\w+\): row 2, column "text": "NA" is a valid.*$/,
  ],
  [
    "sum,text\n1,a\n1,5,",
    { raggedRows: true },
    /^accepted \(\w+\): row 3: it has 3 cells, and the first row has 2/,
  ],
  ["sum,text\n1,a,\n2,b,", { raggedRows: true }, /^$/],
  [
    "text,sum\na,1,5",
    { raggedRows: true, ignore: [""] },
    /^accepted \(\w+\): row 2: "5" .* rest of the value in "sum"/,
  ],
  [
    'text\n"a"\n24"',
    { quotes: "none" },
    /^accepted \(\w+\): row 2, .* under --quotes none: try another rule$/,
  ],
  ['text,sum\n"a,1\n"b",2', { quotes: "loose" }, /^accepted \(\w+\): row 2, .* under --quotes loose/],
  ['text\n"\\"C:\\\\a"\n"C:\\temp"', { quotes: "backslash" }, /^accepted \(\w+\): row 3: .* as "t"$/],
  [
    "text;sum\nSum;\nSum;5\nSum;\na;1",
    { skipRow: ["Sum"] },
    /^row 2 is left.*\nrow 3 is left out: "Sum \| 5"\n3 rows/,
  ],
  ["a;1\ntext;sum\nb;2", { fromRow: 2 }, /^row 1 is left out: "a \| 1"\n1 row left out$/],
  ["Name\nAda", { header: "text" }, /^row 1 is read as data: .*Name/],
  ["text\na\nŁ", { encoding: "windows-1252" }, /^row 3 has "Å.*check --encoding$/],
])("%j with the flags %j is not read silently", async ([content, options, said]) => {
  const { lines } = await read(content, Voucher, { ...options, accept: ALL_DOUBTS });
  expect(lines.join("\n")).toMatch(said);
  const isRefused = await read(content, Voucher, options).then(
    () => false,
    () => true,
  );
  expect(isRefused).toBe(said.source.startsWith("^accepted"));
});

test("--ignore-others names what it leaves out, and the members that stay empty", async () => {
  const { file } = await read("text;Betrag;day\na;5;", Voucher, { ignoreOthers: true });
  expect(file.table.summary).toMatch(/These columns are left out: "Betrag". No column gives sum$/);
});

test("headings with dots fill nested objects, and texts that were marked for spreadsheets come back", async () => {
  const cities = ["=1+1", "007", "6'", "'007'", "7\t", "", "null", null, "'s-Hertogenbosch", "\u001b[0m"];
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
