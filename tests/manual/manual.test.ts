// The manual's examples that need no cluster. manual-examples.soak.test.ts runs the others.
import { expect, test } from "vitest";
import { BLOCKS, isUnitScript, printedBy } from "../support/manual/manual-blocks.ts";
import { ManualProject } from "../support/manual/manual-project.ts";

test("every example compiles with the manual's tsconfig.json", async () => {
  const project = new ManualProject();
  // As the manual says for a page's code.
  project.write("page.d.ts", '/// <reference lib="dom" />\n');
  const compiled = await project.run("node node_modules/typescript-native/bin/tsc --listFiles");
  expect(compiled).toContain("/ledger.ts");
});

test("the examples with testService print what their comments say", async () => {
  const scripts = BLOCKS.filter(isUnitScript);
  expect(scripts).not.toEqual([]);
  const project = new ManualProject();
  const imports = scripts.map(({ file }) => `console.log("${file}");\nawait import("./${file}");\n`);
  project.write("all.ts", imports.join(""));
  expect(await project.run("node all.ts")).toBe(
    scripts.map((script) => `${script.file}\n${printedBy(script)}`).join(""),
  );
});
