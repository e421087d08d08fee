// Writes the service that holds a batch of cases.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { ProgramModule } from "@destiny/runtime/program/version-file/program-module";
import type { Case, Family } from "./case.ts";
import { HELPERS } from "./operands.ts";

const COLLECTIONS = `collections: {
  plain: collection(),
  rows: collection().withSums("k").withIndexes({ byText: (row) => row.text, byK: { key: (row) => row.k, unique: true } }),
}`;
const LIBRARIES: Partial<Record<Family, string>> = {
  zod: fileURLToPath(import.meta.resolve("zod")),
  valibot: fileURLToPath(import.meta.resolve("valibot")),
};

/** An ES module and the files that it imports. */
function modulesFrom(entry: string): ProgramModule[] {
  const paths = new Set([entry]);
  const modules: ProgramModule[] = [];
  for (const path of paths) {
    const content = readFileSync(path, "latin1");
    const imports: Record<string, string> = {};
    for (const [, name = ""] of content.matchAll(/^(?:import|export) (?:[^;"]*from )?"(\.[^"]+)";/gm)) {
      imports[`import ${name}`] = join(dirname(path), name);
      paths.add(join(dirname(path), name));
    }
    modules.push({ path, content, imports, exports: null });
  }
  return modules;
}

/** The command `prepare` makes the operands of a case. `run` or `read` then runs it, or `check0` and so on if it has a schema. */
export function programOf(family: Family, cases: readonly Case[]): ProgramModule[] {
  const library = LIBRARIES[family];
  const functions = cases.map(
    ({ setup, body }) => `(state, N) => { ${setup} return (state, n, context, kept) => { ${body} } }`,
  );
  const names = [...new Set(functions.join().match(/(?<=\bnode\.)\w+/g))];
  const source = `import { collection, command, defineService, refusal } from "destiny";
    import * as destiny from "destiny";
    ${library ? `import * as ${family.charAt(0)} from "library";` : ""}
    ${names.map((name) => `import _${name} from "node:${name.replace(/(?<!perf)_/, "/")}";`).join("")}
    const node = { ${names.map((name) => `${name}: _${name}`)} };
    ${HELPERS}
    const cases = [${functions.join(",\n")}];
    let prepared, results, serial = 1e6;
    const run = (state, n, context) => prepared(state, n, context, (results = []));
    export default defineService({
      name: "prices", ${family === "collection" ? COLLECTIONS : "initial: () => ({})"},
      ${cases.some(({ isUnlimited }) => isUnlimited) ? "limits: { work: 60e6 }," : ""}
      queries: { read: run },
      commands: {
        run, idle() {}, prepare(state, [at, N]) { results = null; prepared = cases[at](state, N); },
        ${cases.map(({ input }, at) => (input ? `check${at}: command(${input.schema}, () => 1),` : "")).join("")}
      },
    });`;
  const content = Buffer.from(source).toString("latin1");
  const imports = library ? { "import library": library } : {};
  return [
    { path: "/app/service.mjs", content, exports: null, imports },
    ...(library ? modulesFrom(library) : []),
  ];
}
