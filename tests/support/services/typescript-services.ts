import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../shell.ts";

const LOADER = new URL("../../../packages/runtime/src/loading/load-service.ts", import.meta.url);
const LIBRARY = fileURLToPath(new URL("../../../packages/destiny", import.meta.url));

const SERVICE = "defineService({ name, initial: (): object => ({}), commands: {}, queries: {} })";
const ES_MODULE = `import { defineService } from "destiny";\nimport { name } from "./name.ts";\nexport default ${SERVICE};`;
const COMMON_JS = `const { defineService } = require("destiny");\nconst name: string = require("./name.cts");\nmodule.exports = ${SERVICE};`;

/** The path of a service, the `type` in the `package.json` beside it, and its source. */
const CASES: readonly (readonly [string, string | undefined, string])[] = [
  ["module/service.ts", "module", ES_MODULE],
  ["commonjs/service.ts", "commonjs", ES_MODULE],
  ["untyped/service.ts", undefined, ES_MODULE],
  ["node_modules/installed/service.ts", "module", ES_MODULE],
  ["commonjs/service.mts", "commonjs", ES_MODULE],
  ["commonjs/required.ts", "commonjs", COMMON_JS],
  ["module/service.cts", "module", COMMON_JS],
  ["node_modules/installed/service.cts", "module", COMMON_JS],
  ["module/enum.ts", "module", "\nexport enum Colour { Red }"],
];

/** What {@link loadTypeScriptServices} returns. */
export const LOADED: readonly string[] = CASES.map(([path]) =>
  path.endsWith("enum.ts") ? `${path}: refused at enum.ts:2` : `${path}: loaded`,
);

/** Loads services in TypeScript from all kinds of folders with this executable of Node. Returns the lines that it printed. */
export async function loadTypeScriptServices(): Promise<readonly string[]> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-typescript-"));
  try {
    for (const [path, type, source] of CASES) {
      const home = join(folder, dirname(path));
      mkdirSync(home, { recursive: true });
      writeFileSync(join(home, "package.json"), JSON.stringify({ type }));
      writeFileSync(join(home, "name.ts"), 'export const name: string = "loaded";');
      writeFileSync(join(home, "name.cts"), 'module.exports = "loaded" as string;');
      writeFileSync(join(folder, path), source);
    }
    symlinkSync(LIBRARY, join(folder, "node_modules/destiny"));
    writeFileSync(
      join(folder, "main.mjs"),
      `import { loadService } from "${LOADER.href}";
      for (const path of process.argv.slice(2)) {
        const refused = ({ message }) => "refused at " + (/\\w+\\.ts:\\d+/.exec(message) ?? message);
        console.log(path + ": " + (await loadService(path).then(({ name }) => name, refused)));
      }`,
    );
    return (await run(folder, process.execPath, "main.mjs", ...CASES.map(([path]) => path)))
      .trim()
      .split("\n");
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
