import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { loadService } from "./load-service.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-program-"));

/** A module with what `defineService` would return, as far as the loader looks at it. */
function moduleOf(name: string, text: string): string {
  const path = join(folder, name);
  const define =
    "const f = () => 0; const define = (name) => ({ name, version: '1', create: () => ({ id: { name, version: '1' } }), command: f, query: f, decode: f });";
  writeFileSync(path, `${define}\n${text}\n`);
  return path;
}

test.each([
  [
    "the default export, whatever else there is",
    "a.mjs",
    "export const b = define('b'); export default define('a');",
  ],
  ["the only service among the exports", "b.mjs", "export const limit = 7; export const a = define('a');"],
  ["one service under two names", "c.mjs", "const a = define('a'); export { a, a as other };"],
  ["what a CommonJS module exports", "d.cjs", "module.exports = { limit: 7, [`a`]: define('a') };"],
  ["a CommonJS module that is the service", "e.cjs", "module.exports = define('a');"],
])("a program's service is %s", async (_case, name, text) => {
  expect((await loadService(moduleOf(name, text))).create().id).toEqual({ name: "a", version: "1" });
});

test("several services and no default are refused, by name", async () => {
  const path = moduleOf("f.mjs", "export const a = define('a'), b = define('b');");
  await expect(loadService(path)).rejects.toThrow(/several services \("a", "b"\)/);
});

test("a program that is not there is named, with what to do", async () => {
  await expect(loadService(join(folder, "gone.js"))).rejects.toThrow(
    /gone\.js.*is missing: name it with --program/,
  );
});

test("a program that imports a removed path of Destiny is told what to do", async () => {
  const path = moduleOf("g.mjs", 'import "@destiny/core/service/define-service";');
  await expect(loadService(path)).rejects.toThrow(/Import from "destiny".*destiny migrate --check/);
});
