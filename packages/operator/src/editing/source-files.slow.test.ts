import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SourceFiles } from "./source-files.ts";

function project(entry: string) {
  const folder = mkdtempSync(join(tmpdir(), "destiny-sources-"));
  const over = new AbortController();
  onTestFinished(() => {
    over.abort();
    rmSync(folder, { recursive: true });
  });
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  };
  write("main.mjs", entry);
  const files = new SourceFiles(join(folder, "main.mjs"));
  const next = async (): Promise<string[]> => {
    await files.changed(over.signal);
    return (await files.read(over.signal)).modules.map(({ path }) => basename(path));
  };
  return { folder, write, next };
}

test("a new import is watched while it is missing, while it throws, and until it is deleted", async () => {
  const { folder, write, next } = project('import "./new folder/part.mjs";');
  await expect(next()).rejects.toThrow("Cannot find module");
  write("new folder/part.mjs", '\nthrow new RangeError("early");');
  await expect(next()).rejects.toThrow(/^RangeError: early \(.*new folder.part\.mjs:2\)$/);
  write("new folder/part.mjs", "");
  expect(await next()).toEqual(["main.mjs", "part.mjs"]);
  rmSync(join(folder, "new folder"), { recursive: true });
  await expect(next()).rejects.toThrow("Cannot find module");
});

test("a save during an endless load ends that load, and the saved text is read", async () => {
  const { next } = project(
    'import fs from "node:fs"; fs.writeFileSync(new URL(import.meta.url), ""); for (;;);',
  );
  expect(await next()).toEqual(["main.mjs"]);
});

test("a package is left out of the saved code, and a change of it asks for a restart", async () => {
  const { write, next } = project('import "library";');
  write("node_modules/library/index.js", "");
  expect(await next()).toEqual(["main.mjs"]);
  write("node_modules/library/index.js", "1;");
  write("main.mjs", 'import "library"; 1;');
  await expect(next()).rejects.toThrow("restart destiny up");
});
