import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { asTyped, commandNameOf, shellWord } from "./command-name.ts";

let folder: string;
let project: string;
let installed: string;

function command(directory: string): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "destiny"), "#!/bin/sh\n");
  chmodSync(join(directory, "destiny"), 0o755);
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-name-"));
  project = join(folder, "project");
  installed = join(folder, "bin");
  mkdirSync(join(project, "sub"), { recursive: true });
  command(join(project, "node_modules/.bin"));
  command(installed);
});
afterAll(() => rmSync(folder, { recursive: true }));

test("commands are named as the user's shell finds them: installed, in a project, and by their file", () => {
  const script = join(project, "dist/main.js");
  const npmPath = `${join(project, "node_modules/.bin")}:/nonexistent`;
  const named = (directory: string, env: Record<string, string>): string =>
    commandNameOf({ env, directory, script });
  expect(named(project, { PATH: `/nonexistent:${installed}` })).toBe("destiny");
  expect(named(project, { PATH: npmPath })).toBe("npx destiny");
  expect(named(join(project, "sub"), { PATH: "" })).toBe("npx destiny");
  expect(named(folder, { PATH: npmPath, npm_command: "exec" })).toBe("node project/dist/main.js");
  expect(named(folder, { PATH: npmPath })).toBe("node project/dist/main.js");
  expect(named(installed, {})).toBe(`node ${script}`);
});

test("only commands are renamed, not the product, nor what is renamed already", () => {
  const text =
    "destiny: start 5 replicas running destiny is like destiny up; npx destiny up; see destiny COMMAND --help";
  const renamed = asTyped(text);
  expect(renamed).toMatch(
    /^destiny: start 5 replicas running destiny is like (npx |node .*)?destiny.* up; npx destiny up;/,
  );
});

test("a path is quoted as one argument of a shell", () => {
  expect(["/a/b-c_1", "/my files/it's"].map(shellWord)).toEqual(["/a/b-c_1", "'/my files/it'\\''s'"]);
});
