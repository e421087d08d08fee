import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkEmpty } from "@destiny/operator/init/new-folder";
import { FoundingBed } from "@destiny/testkit/node/founding-bed";
import { afterAll, expect, test } from "vitest";
import { createClientKey } from "../configuration/key-files.ts";

const bed = new FoundingBed();
afterAll(() => bed.remove());

test("a later repository takes no key, and takes the files beside the keys", () => {
  const cwd = bed.fresh();
  mkdirSync(join(cwd, "deep"), { recursive: true });
  writeFileSync(join(cwd, ".gitignore"), "/a.key\r\n!*.key");
  writeFileSync(join(cwd, "deep/notes"), "");
  for (const name of ["a.key", "deep/b [1]", "deep/c"]) createClientKey(join(cwd, name));
  execFileSync("git", ["init", "--quiet"], { cwd });
  expect(execFileSync("git", ["ls-files", "--others", "--exclude-standard"], { cwd }).toString()).toBe(
    ".gitignore\ndeep/.gitignore\ndeep/notes\n",
  );
});

test("a key is listed once, and a folder whose keys are gone is empty unless the user has added to the list", () => {
  const folder = bed.fresh();
  const key = join(folder, "a.key");
  const list = join(folder, ".gitignore");
  mkdirSync(folder);
  const [first, second] = [1, 2].map(() => {
    createClientKey(key);
    rmSync(key);
    return readFileSync(list, "utf8");
  });
  expect(second).toBe(first);
  checkEmpty(folder);
  writeFileSync(list, `${first}/mine\n`);
  expect(() => checkEmpty(folder)).toThrow("not empty");
});

test.each([
  ["UTF-8 with a mark", Buffer.from("\ufeff/mine\r\n# Müller\r\n")],
  ["Windows-1252", Buffer.from("# Müller\r\n/mine", "latin1")],
])("git reads the user's lines and the key's line in a list that was saved in %s", (_, saved) => {
  const cwd = bed.fresh();
  mkdirSync(cwd);
  writeFileSync(join(cwd, ".gitignore"), saved);
  createClientKey(join(cwd, "a.key"));
  execFileSync("git", ["init", "--quiet"], { cwd });
  expect(execFileSync("git", ["check-ignore", "mine", "a.key"], { cwd }).toString()).toBe("mine\na.key\n");
});
