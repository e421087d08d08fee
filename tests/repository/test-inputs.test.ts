// Which edits make `npm run test:all` repeat a piece. The edits change only a copy of the checkout in memory.
import { expect, test } from "vitest";

const load = (name: string) => import(new URL(`../../tools/all-tests/${name}.mjs`, import.meta.url).href);
const [{ Inputs, readCheckout }, { campaignPieces, otherTestsOf }, { referencesOf }] = await Promise.all(
  ["inputs", "pieces", "references"].map(load),
);

const checkout: Map<string, Buffer> = readCheckout();
const before = new Inputs(checkout);
/** All campaigns have the same files. */
const campaigns: object[] = campaignPieces({ first: 1 }).slice(0, 11);
const withProcesses = { command: ["any"] };

function repeatedAfter(edited: readonly string[], pieces: readonly object[]): object[] {
  expect(edited.filter((file) => !checkout.has(file))).toEqual([]);
  const contents = new Map(checkout);
  for (const file of edited) contents.set(file, Buffer.from(`${checkout.get(file)}\n`));
  const after = new Inputs(contents);
  return pieces.filter((piece) => after.digestOf(piece) !== before.digestOf(piece));
}

test("edits to the mirror and the manual repeat the tests with processes, but no protocol's campaign", () => {
  const edited = [...checkout.keys()].filter((file) => /\/mirror\b|\.md$/.test(file));
  expect(edited).toContain("packages/cli/src/commands/service/mirror.ts");
  expect(campaigns.length).toBeGreaterThan(10);
  expect(repeatedAfter(edited, [...campaigns, withProcesses])).toEqual([withProcesses]);
});

test("an edit to a test with processes repeats that test and the tests of the repository", () => {
  const files = ["tests/full/export.test.ts", "tests/repository/tiers.test.ts", "tests/full/mirror.test.ts"];
  const pieces = files.map((file) => ({ command: [file], ignores: otherTestsOf([file]) }));
  expect(repeatedAfter(files.slice(0, 1), pieces)).toEqual(pieces.slice(0, 2));
  expect(repeatedAfter(["tests/support/until.ts"], pieces)).toEqual(pieces);
});

test("an edit to the manual repeats only those tests with processes that read documents", () => {
  const readers = ["manual/manual", "full/manual/founding-walkthrough", "full/package", "repository/tiers"];
  const others = ["clients/key-value", "long/faults", "releases/released-sealed"];
  const pieces = [...readers, ...others].map((name) => ({
    command: [name],
    tests: [`tests/${name}.test.ts`],
  }));
  const documents = ["docs/services.md", "README.md", "lab/benchmarks/results/peers.json"];
  expect(repeatedAfter(documents, pieces)).toEqual(pieces.slice(0, readers.length));
  expect(repeatedAfter(["packages/cli/template/README.md"], pieces)).toEqual(pieces);
});

test("the record of a run repeats no piece", () => {
  expect(repeatedAfter(["tests/recorded-run.tsv"], [...campaigns, withProcesses])).toEqual([]);
});

test.each([
  "packages/core/src/kernel/rules.ts",
  "lab/check/src/campaign/worker-main.ts",
  "lab/check/src/campaign/callers-campaign.ts",
  "package-lock.json",
])("an edit to %s repeats every campaign", (file) => {
  expect(repeatedAfter([file], campaigns)).toEqual(campaigns);
});

test("other seeds, bugs or arguments give another digest", () => {
  const changes = [{}, campaignPieces({ first: 2 })[0], { bugs: [{ find: "a" }] }, { command: ["other"] }];
  expect(new Set(changes.map((change) => before.digestOf({ ...campaigns[0], ...change }))).size).toBe(4);
});

const MODULE = "packages/a/src/b.ts";
const DATA = "packages/a/src/data/c.txt";

test.each([
  ['export { b } from "./b.ts";', [MODULE]],
  ['await import("@destiny/a/b");', [MODULE]],
  ['import type { B } from "./b.ts";', []],
  ['new URL("../dist/b.js", import.meta.url)', [MODULE]],
  [`new URL(\`data/\${name}.txt\`, import.meta.url)`, [DATA]],
  ['new URL("../../../", import.meta.url)', null],
  ["new URL(name, import.meta.url)", null],
  ["join(import.meta.dirname, name)", null],
])("a module with %s refers to %j, where null is any file", (text, expected) => {
  const found = referencesOf("packages/a/src/a.ts", text, new Set([MODULE, DATA]));
  expect(found && [...new Set(found)]).toEqual(expected);
});

test("a piece with a module that may use any file depends on all files", () => {
  const inputs = new Inputs(
    new Map(Object.entries({ "a/a.ts": 'import "./b.ts";', "a/b.ts": "import.meta.dirname" })),
  );
  expect(inputs.filesOf({ entries: ["a/a.ts"] })).toBeNull();
});
