// Reads test262 in the form in which Mozilla keeps it.
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const SUITE = join(homedir(), ".cache/destiny/test262-2e7cdfbe");
const LANGUAGE = join(SUITE, "language");
if (!existsSync(SUITE))
  execFileSync("bash", [fileURLToPath(new URL("fetch.sh", import.meta.url)), SUITE], { stdio: "inherit" });

const FILES = readdirSync(LANGUAGE, { recursive: true }).sort();
/** Files that are no tests, and a test that waits for the clock, which stands still in a realm. */
const SKIPPED = /(\bshell|\bbrowser|_FIXTURE|await-import-evaluation)\.js$/;
const read = (name) => readFileSync(join(LANGUAGE, name), "latin1");

/** The script with the globals that tests use, without the part for Mozilla's shell. */
export const HARNESS = ["../shell.js", ...FILES.filter((name) => name.endsWith("/shell.js"))]
  .map((name) => read(name).split("// file: test262-host.js")[0])
  .join("\n");

/** Each test runs as CommonJS and as an ES module, which stands for test262's run in strict mode. */
export function* casesOf(pattern) {
  for (const name of FILES) {
    if (!name.endsWith(".js") || SKIPPED.test(name) || !pattern.test(name)) continue;
    const text = read(name);
    const flags = /^flags: \[(.*)\]/m.exec(text)?.[1] ?? "";
    const error = /^negative:[\s\S]*?type: (\w+)/m.exec(text)?.[1];
    const test = { name, error, isAsync: flags.includes("async") };
    // A service cannot call import() from CommonJS.
    if (!flags.includes("module") && !name.includes("dynamic-import"))
      yield { ...test, modules: packageOf(text) };
    if (!/noStrict|raw/.test(flags)) yield { ...test, modules: modulesOf(name) };
  }
}

/** A script as CommonJS in a package, because the program's own files run in strict mode. */
function packageOf(content) {
  const entry = { path: "/entry.cjs", content: 'require("test")', imports: { "require test": "/test.cjs" } };
  return [entry, { path: "/test.cjs", content, imports: {} }].map((each) => ({ ...each, exports: [] }));
}

/** A test and the files that it names. The paths are numbers, because the runtime keeps the code of each path. */
function modulesOf(entry) {
  const names = [entry];
  const modules = [];
  const pathOf = (name) => `/${names.indexOf(name)}.${name.endsWith(".json") ? "json" : "mjs"}`;
  for (const name of names) {
    const content = read(name);
    const imports = {};
    for (const [request] of content.matchAll(/\.\/[\w.-]+\.js(on)?/g)) {
      const target = join(dirname(name), request);
      if (!existsSync(join(LANGUAGE, target))) continue;
      if (!names.includes(target)) names.push(target);
      imports[`import ${request}`] = pathOf(target);
    }
    modules.push({ path: pathOf(name), content, imports, exports: null });
  }
  return modules;
}
