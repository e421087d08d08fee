import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readFoundingFile } from "@destiny/node/genesis/founding-data";
import { afterAll, expect, test } from "vitest";
import { readClientsFile } from "./clients-file.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-founding-"));
afterAll(() => rmSync(folder, { recursive: true }));

const A = "a1".repeat(32);
const B = "b2".repeat(32);

function fileWith(content: string | Buffer): string {
  const path = join(folder, "file");
  writeFileSync(path, content);
  return path;
}

test.each<[string, string | Buffer]>([
  ["lines", `${A}\n${B}\n${A}\n`],
  [
    "names and comments",
    `# founders\r\nalice: ${A.toUpperCase()} # Berlin\r\n\r\n# ${"c3".repeat(32)}\r\n0x${B} bob`,
  ],
  ["a spreadsheet", Buffer.from(`\ufeffName;Public Key\r\nalice;"${A}"\r\nbob;${B}\r\n;\r\n`)],
  ["names with numbers", `client #1 ${A}\rtill #2;${B} #3 was ${"c3".repeat(32)}`],
  ["a JSON list", JSON.stringify([A, B.toUpperCase()])],
  ["JSON by name", JSON.stringify({ alice: A, bob: B })],
  [
    "JSON records",
    JSON.stringify({
      clients: [
        { name: "alice", id: A },
        { id: 2, publicKey: B },
      ],
    }),
  ],
])("a list of clients may be written as %s", (_, content) => {
  expect(readClientsFile(fileWith(content), () => undefined)).toEqual([A, B]);
});

test.each([
  ["line 1, has # or // before its id", `#1,${A}\n${B}`],
  ["line 1, has # or // before its id", `# 1;${A}\n${B}`],
  ["line 1, has # or // before its id", `client #ops ${A}\n${B}`],
  ["line 1, has no client id", `client ${A.slice(0, 30)}\n${B}`],
  ['has the name "alice" twice', `{"alice":"${A}","alice":"${B}"}`],
  ["line 2, marks its key as revoked", `alice ${A}\nbob ${B} (revoked)`],
  ["line 3, marks its key as revoked", `name,id,active\nalice,${A},yes\nbob,${B},no`],
  ['"revoked[0]", marks its key', JSON.stringify({ active: [A], revoked: [B] })],
  [
    '"[1].id", marks its key',
    JSON.stringify([
      { id: A, disabled: false },
      { id: B, disabled: true },
    ]),
  ],
  ["is not JSON", `// ours\n${JSON.stringify({ clients: [A], former: [B] })}`],
  ["lists no client", "# nobody\n"],
  ["line 2, has no client id", `${A}\n${B.slice(1)}\n`],
  ["line 2, has no client id", `${A}\nbob\n`],
  ["line 1, has no client id", "00".repeat(32)],
  ['at "bob", has no client id', JSON.stringify({ alice: A, bob: "" })],
  ["holds a secret key", JSON.stringify({ format: 1, seed: A })],
  ["holds a secret key", `${B}\n${JSON.stringify({ format: 1, seed: A }, null, 2)}`],
])("a list of clients is refused: %s", (text, content) => {
  expect(() => readClientsFile(fileWith(content), () => undefined)).toThrow(text);
});

test.each([`${A}\n#${B}`, `${A}\n# bob ${B}`, `${A}\n## 2 ${B}`, `{"key":"${A}",\n"bob":"${B}"}`])(
  "an id that a list leaves out is noted with its line (%#)",
  (content) => {
    const notes: string[] = [];
    expect(readClientsFile(fileWith(content), (line) => notes.push(line))).toEqual([A]);
    expect(notes).toEqual([expect.stringContaining("line 2, has an id that is left out")]);
  },
);

test("founding data is what the written genesis will hold, within a limit", () => {
  expect(readFoundingFile(fileWith('\ufeff{ "n": -0 }'))).toEqual({ n: 0 });
  expect(() => readFoundingFile(fileWith("[1e999]"))).toThrow("would be rounded");
  expect(readFoundingFile(fileWith(`"${"x".repeat(2 ** 20 - 2)}"`))).toHaveLength(2 ** 20 - 2);
  expect(() => readFoundingFile(fileWith(`"${"x".repeat(2 ** 20 - 1)}"`))).toThrow("may have 1048576");
});
