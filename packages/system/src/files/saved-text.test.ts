import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { appendLines, editText } from "./saved-text.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-saved-"));
const path = join(folder, "file");
afterAll(() => rmSync(folder, { recursive: true }));

const crlf = (text: string): string => text.replaceAll("\n", "\r\n");

function changed(before: Buffer, change: () => void): Buffer {
  writeFileSync(path, before, { mode: 0o600 });
  change();
  return readFileSync(path);
}

describe.each<[string, (text: string) => Buffer]>([
  ["UTF-8", (text) => Buffer.from(text)],
  ["UTF-8 with a mark and CRLF", (text) => Buffer.from(`\ufeff${crlf(text)}`)],
])("a file in %s", (_, save) => {
  test.each(["a\nMüller\n", "a\nMüller", "aüü\n".repeat(20_000)])(
    "keeps its form in an append (%#)",
    (text) => {
      const after = changed(save(text), () => appendLines(path, "b\nc\n"));
      expect(after.equals(save(`${text.trimEnd()}\nb\nc\n`))).toBe(true);
    },
  );

  test("keeps its line ends and its mode in an edit", () => {
    const after = changed(save("a\nMüller\n"), () =>
      editText(path, (text) => text.replace(/^a\n/, "b\nc\n")),
    );
    const withoutMark = new TextDecoder().decode(save("b\nc\nMüller\n"));
    expect([after.toString(), statSync(path).mode & 0o777]).toEqual([withoutMark, 0o600]);
  });
});

test("a file in UTF-16 is refused, and stays as it is", () => {
  const before = Buffer.from("\ufeffa\n", "utf16le");
  for (const change of [() => appendLines(path, "b\n"), () => editText(path, (text) => text)])
    expect(changed(before, () => expect(change).toThrow("save it as UTF-8"))).toEqual(before);
});
