import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { readClientsFile, readNamedClients } from "./clients-file.ts";

const folder = mkdtempSync(join(tmpdir(), "named-clients-"));
afterAll(() => rmSync(folder, { recursive: true }));
const A = "a1".repeat(32);
const B = "b2".repeat(32);
const NAME = "Müller AG";
const prod = (id: string): object => ({ name: "prod", id });
const ignore = (): void => undefined;

function fileWith(content: string | Buffer): string {
  writeFileSync(join(folder, "list"), content);
  return join(folder, "list");
}

test.each<[string, string | Buffer]>([
  ["lines with comments", `\ufeff# ours\r\n${NAME}: ${A.toUpperCase()} # old\r\n0x${B} "${NAME}"\r\n`],
  ["one line", `${NAME} = ${A}, ${B}`],
  ["other Unicode forms and spaces", `${NAME.normalize("NFD")} ${A}\nMüller\u00a0 AG\t${B}`],
  ["a spreadsheet", Buffer.from(`\ufeffName;Key\r\n"${NAME}";"${A}"\r\n${NAME};${B};\r\n;\r\n`)],
  ["a table with more columns", `Note,Name,Id\n"old, lost",${NAME},${A}\n,${NAME},${B}`],
  ["lines with dashes", `${NAME} - ${A}\n${B} – ${NAME}`],
  ["bullets", `- ${NAME} -> ${A}\n* ${NAME} (${B})`],
  ["a numbered list", `1. ${NAME} ${A}\n2) ${NAME} ${B}`],
  ["an owner with records of keys", JSON.stringify([{ name: NAME, keys: [{ id: A }, { id: B }] }])],
  ["JSON by name", JSON.stringify({ clients: { [NAME]: [A, B] } })],
  [
    "JSON records",
    JSON.stringify({
      members: [
        { name: NAME, id: A },
        { Name: NAME, keys: [B] },
      ],
    }),
  ],
])("a named list written as %s gives two keys one name", (_, content) => {
  expect(readNamedClients(fileWith(content), ignore)).toEqual({
    clients: [A, B],
    names: { [A]: NAME, [B]: NAME },
  });
});

test.each([
  ["names that differ in case", `Acme ${A}\nacme ${B}`, "look alike"],
  ["names that differ in punctuation", `a-b ${A}\na_b ${B}`, "look alike"],
  ["a Cyrillic look-alike", `acme ${A}\n\u0430cme ${B}`, "look alike"],
  ["an invisible letter", `acme ${A}\nacme\u3164 ${B}`, "line 2, has an invalid name"],
  ["a number that may be a comment", `${A} till #1\n${B} till #2`, "line 1, has an invalid name"],
  ["an id as a name", JSON.stringify({ [B]: [A, B] }), "must not look like the id"],
  ["a long name", `${"x ".repeat(33)}${A} ${B}`, "1 to 64 characters"],
  ["two names of one key", `one ${A}\nother ${A} ${B}`, 'the names "one" and "other"'],
  ["a further column", `acme,Berlin,${A}\n${B}`, "line 1, has several texts"],
  ["nested names", JSON.stringify({ one: { old: A }, other: { old: B } }), "several texts"],
  [
    "owners with named keys",
    JSON.stringify([
      { name: "acme", keys: [prod(A)] },
      { name: "bank", keys: [prod(B)] },
    ]),
    "several texts",
  ],
  ["named keys by owner", JSON.stringify({ acme: [prod(A)], bank: [prod(B)] }), "several texts"],
  [
    "owners in a property",
    JSON.stringify([
      { org: "acme", ...prod(A) },
      { org: "bank", ...prod(B) },
    ]),
    'differ in "org"',
  ],
  ["owners in a column", `Firma;Name;Id\nacme;prod;${A}\nbank;prod;${B}`, 'differ in "Firma"'],
  ["a note as the name", `sep=;\nid;note\n${A};new\n${B};new`, "one caller"],
  ["a title as the name", `key: ${A} # acme\nkey: ${B} # bank`, "one caller"],
  ["a number that may belong to the name", `1. FC Köln ${A}\nbank ${B}`, "line 1, has several texts"],
  ["records without names", JSON.stringify({ members: [{ id: A }, { id: B }] }), "has no names"],
])("a list with %s is refused as a named list, and read as a plain one", (_, content, text) => {
  expect(() => readNamedClients(fileWith(content), ignore)).toThrow(text);
  expect(readClientsFile(fileWith(content), ignore)).toEqual([A, B]);
});

test("a key without a name in a named list is admitted, and noted with its line", () => {
  const notes: string[] = [];
  const list = readNamedClients(fileWith(`"Acme, Inc.",${A}\n,${B}`), (line) => notes.push(line));
  expect(list).toEqual({ clients: [A, B], names: { [A]: "Acme, Inc." } });
  expect(notes).toEqual([expect.stringContaining("line 2, gives its key no name")]);
});
