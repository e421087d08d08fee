// What every project needs, whether or not `destiny create` has made it.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../support/shell.ts";

const MODULES = fileURLToPath(new URL("../../node_modules", import.meta.url));

/** Returns the function that runs a line of the shell in a new folder with these files. */
function shellWith(files: Readonly<Record<string, string>>): (line: string) => Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-project-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  symlinkSync(MODULES, join(folder, "node_modules"));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return (line) => run(folder, "sh", "-ec", `PATH="node_modules/.bin:$PATH"; ${line}`);
}

test("git takes only public files of what the commands write, and an emptied folder can be used again", async () => {
  const shell = shellWith({ ".gitignore": "node_modules" });
  await shell(
    "destiny init --dir cluster; git init -q; cp -r cluster/replica-0 copied; destiny key new 'a [1]'",
  );
  await shell("mkdir machine signer; cp cluster/.gitignore machine; cp cluster/.gitignore signer");
  await shell("destiny keys --founding --dir machine --host 127.0.0.1");
  await shell("destiny signer new --dir signer --address 127.0.0.1");
  expect((await shell("git ls-files --others --exclude-standard")).trim().split("\n")).toEqual([
    ...[".gitignore", "cluster/client.json", "cluster/genesis.json", "copied/genesis.json"],
    ...["machine/member.json", "signer/signer-card.json"],
  ]);
});

test("a later repository takes no organisation's key, and a linked .gitignore is not written through", async () => {
  const shell = shellWith({ other: "kept" });
  expect(
    await shell("destiny keys --founding --organisation Acme --dir replica --host 127.0.0.1; git init -q"),
  ).toContain("assemble CARD... --program FILE");
  expect((await shell("git ls-files --others --exclude-standard keys")).trim()).toBe("keys/acme.card.json");
  expect(await shell("ln -s other .gitignore; destiny key new a.key 2>&1")).toContain("out of git yourself");
  expect(await shell("cat other")).toBe("kept");
});

test("the module for browsers has every export of the module for Node", async () => {
  const print = 'console.log(Object.keys(await import("destiny")));';
  const shell = shellWith({ "names.mjs": print });
  expect(await shell("node --conditions=browser names.mjs")).toBe(await shell("node names.mjs"));
});

test("usual mistakes with imports get advice, in a service and in a client", async () => {
  const mistakes = Object.entries({
    'import "./parts/index"': 'write "./parts/index.ts"',
    'import "./parts/index.js"': 'write "./parts/index.ts"',
    'import "./parts"': 'write "./parts/index.ts"',
    'import { Part } from "./parts/index.ts"': 'write import type { Part } from "./parts/index.ts"',
    'import parts from "./parts/index.ts"': "has no default export",
    'import { testService } from "destiny"': 'from "destiny/testing"',
    'import "@/parts"': '"paths" of tsconfig.json do not apply',
    'import "not-installed"': "install it with npm",
    'import "./data.json"': 'with { type: "json" }',
    'import "./page.tsx"': "into a .ts file",
  });
  const shell = shellWith({
    "parts/index.ts": "export type Part = string;",
    "data.json": "1",
    "page.tsx": "",
    ...Object.fromEntries(mistakes.map(([source], index) => [`${index}.ts`, source])),
    "load.mjs": `import { loadService } from "@destiny/runtime/loading/load-service";
      for (const file of process.argv.slice(2)) await loadService(file).catch(({ message }) => console.log(message));`,
  });
  const lines = (await shell("node load.mjs ?.ts")).trim().split("\n");
  expect(lines).toEqual(mistakes.map(([, advice]) => expect.stringContaining(advice)));
  for (const line of ["destiny up --program 0.ts", "node --import destiny/typescript 0.ts"])
    await expect(shell(line)).rejects.toThrow('write "./parts/index.ts"');
});

test("a JavaScript program can import TypeScript", async () => {
  const shell = shellWith({
    "main.mjs": 'export { default } from "./part.ts";',
    "part.ts": `import { defineService } from "destiny";
      export default defineService({ name: "part" as string, initial: () => ({}), commands: { run() {} } });`,
  });
  await shell("destiny init --dir cluster --program main.mjs");
  expect(JSON.parse(await shell("cat cluster/genesis.json")).service.name).toBe("part");
});
