import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { CURRENT } from "../support/releases/released-builds.ts";
import { currentLines, releasedLines, VERSIONS } from "../support/releases/released-interface.ts";
import { run } from "../support/shell.ts";

/** `full/public-interface.test.ts` checks these lines too. */
const SLOW = /^json destiny (init|sim) /;

let current: ReadonlySet<string>;

beforeAll(async () => {
  current = await currentLines("--quick");
});

test.each(VERSIONS)("every name and type that %s has released still exists", (version) => {
  expect(releasedLines(version).filter((line) => !SLOW.test(line) && !current.has(line))).toEqual([]);
});

test.each([
  { place: "Node", entries: ["index", "testing", "lab"], lib: ["es2022"], types: ["node"] },
  { place: "a page", entries: ["browser/index"], lib: ["es2022", "dom"], types: [] },
])(
  "the declarations for $place need no other types than those of $place",
  async ({ entries, lib, types }) => {
    const folder = mkdtempSync(join(tmpdir(), "destiny-declarations-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const typeRoots = [join(CURRENT, "node_modules/@types")];
    const compilerOptions = { module: "nodenext", lib, types, typeRoots, strict: true, noEmit: true };
    const files = entries.map((entry) => join(CURRENT, `packages/destiny/dist/${entry}.d.ts`));
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
    const compiler = join(CURRENT, "node_modules/typescript-native/bin/tsc");
    expect(await run(folder, process.execPath, compiler)).toBe("");
  },
);
