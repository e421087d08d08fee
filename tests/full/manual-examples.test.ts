import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Program, run } from "../support/shell.ts";
import { until } from "../support/until.ts";

// Checks the types of every block of TypeScript or JavaScript in the pages for users, and runs the blocks that need no more than
// the key-value store. package.test.ts runs the ledger with its client.

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const PAGES = [
  "README.md",
  ...readdirSync(join(ROOT, "docs"))
    .filter((name) => name.endsWith(".md"))
    .map((name) => `docs/${name}`),
];
const HANG_MILLIS = 120_000;
const folder = mkdtempSync(join(tmpdir(), "destiny-manual-"));

interface Block {
  /** The file's path in the test's folder. Each page has a subfolder, so that its blocks can import each other. */
  readonly file: string;
  readonly source: string;
}

/** A block that begins with a comment such as `// ledger.ts` gets that name. */
function blocksOf(page: string): Block[] {
  const text = readFileSync(join(ROOT, page), "utf8");
  return [...text.matchAll(/^```(ts|js|typescript|javascript)\n(.*?)^```/gms)].map(
    ([, language, source = ""], index) => {
      const extension = language?.startsWith("t") ? "ts" : "js";
      const name = /^\/\/ ([\w-]+\.[jt]s)\b/.exec(source)?.[1] ?? `block-${index + 1}.${extension}`;
      return { file: join(page.replace(/\.md$/, ""), name), source };
    },
  );
}

const BLOCKS = PAGES.flatMap(blocksOf);
/** Blocks for browsers, and clients of a service in another block, need more than this test's cluster. */
const RUNNABLE = BLOCKS.filter(({ source }) => !/from "(destiny\/browser|\.\/)/.test(source));

/** What a block prints is the comment behind each of its `console.log` lines, up to a colon. */
function printedBy(source: string): string {
  return [...source.matchAll(/^ *console\.log\(.*; \/\/ ([^:\n]*)/gm)]
    .map(([, text]) => `${text}\n`)
    .join("");
}

let up: Program | undefined;

beforeAll(async () => {
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }\n');
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(join(ROOT, "packages/destiny"), join(folder, "node_modules/destiny"));
  symlinkSync(join(ROOT, "node_modules/zod"), join(folder, "node_modules/zod"));
  for (const { file, source } of BLOCKS) {
    mkdirSync(join(folder, file, ".."), { recursive: true });
    writeFileSync(join(folder, file), source);
  }
  // The page on clients calls the service of the quick start.
  copyFileSync(join(folder, "docs/quick-start/ledger.ts"), join(folder, "docs/clients/ledger.ts"));
  const destiny = [process.execPath, join(ROOT, "packages/cli/bin/destiny.mjs")];
  const started = new Program(folder, [...destiny, "up", "--replicas", "3", "--dir", "cluster"]);
  up = started;
  const isReady = (): boolean => {
    if (started.child.exitCode !== null) throw new Error(started.output);
    return started.output.includes("Ctrl-C stops");
  };
  await until("the cluster answers", isReady, HANG_MILLIS);
});

afterAll(async () => {
  if (up?.child.kill("SIGINT")) await up.end();
  rmSync(folder, { recursive: true, force: true });
});

test("strict TypeScript accepts every block", async () => {
  const files = BLOCKS.map(({ file }) => file);
  expect(files).toContain("docs/quick-start/client.ts");
  const compilerOptions = {
    ...{ module: "nodenext", target: "esnext", strict: true, noEmit: true, skipLibCheck: true },
    ...{ allowImportingTsExtensions: true, allowJs: true, checkJs: true },
    ...{ types: ["node"], typeRoots: [join(ROOT, "node_modules/@types")] },
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
  expect(await run(folder, process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"))).toBe("");
});

// The blocks run in the order of their pages, so a block may read what an earlier block has written.
test.each(RUNNABLE)("$file runs and prints what its comments say", async ({ file, source }) => {
  expect(await run(folder, process.execPath, "--import", "destiny/typescript", file)).toBe(printedBy(source));
});
