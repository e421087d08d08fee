import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { afterAll, expect, test } from "vitest";
import { readClientIds } from "./client-ids.ts";

const folder = mkdtempSync(join(tmpdir(), "client-ids-"));
const [alice = "", bob = ""] = ["alice.key", "bob.key"].map((name) => createClientKey(join(folder, name)));
afterAll(() => rmSync(folder, { recursive: true }));

test("clients are named by ids as people type them, by lists, and by key files that anybody can read", () => {
  const list = join(folder, "ids.txt");
  writeFileSync(list, `\ufeff# clients\r\n${alice} alice\r\n`);
  chmodSync(join(folder, "bob.key"), 0o644);
  expect(readClientIds([` 0x${alice.toUpperCase()}, ${bob},`, alice])).toEqual([alice, bob]);
  expect(readClientIds([list, join(folder, "bob.key"), bob])).toEqual([alice, bob]);
});

test.each([
  [alice.slice(1), "neither a file nor an id"],
  ["", "neither a file nor an id"],
  ["0".repeat(64), "has no client id"],
  [folder, "folder"],
])("a wrong argument is refused: %#", (word, words) => {
  expect(() => readClientIds([word])).toThrow(words);
});
