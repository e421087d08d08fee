// A released test imports internal names from the modules that had them at that time. Where such a name has moved, its
// import is redirected. Nothing else in a test changes, and no import of a public entry point does.
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

const IMPORT = /^import \{([^}]*)\} from "((?:\.|@destiny\/)[^"]*)";/gm;
/** An import in the text of a program that a test starts. */
const BUILT_IMPORT = /import \{ (\w+)[^}]*\} from "\$\{built\("([^"]*)"\)\}"/g;
const EXPORT = /^export (?:async |abstract )?(?:const|let|class|function\*?) (\w+)/gm;
const SOURCE = /^.*\/packages\/(\w+)\/src\/(.*)\.ts$/;
const PUBLIC = /\/destiny\/src\/(index|lab|testing|browser\/index)\.ts$/;
/** These classes now serve the newest rules. Their subclasses behave as they did in the releases. */
const RENAMED = { Realm: "UnlistedRealm", RealmProgram: "UnlistedProgram", RealmService: "EarlierService" };

/** Redirects the imports of moved names in these files of `folder`. */
export function redirectMovedImports(folder, files) {
  let homes;
  const newHomeOf = (module, name) => {
    if (!SOURCE.test(module) || PUBLIC.test(module) || mayExport(module, name)) return undefined;
    homes ??= homesOfNames(folder);
    let found = homes.get(name) ?? [];
    // Among modules with this export, the one whose path ends most like the earlier path has it.
    for (let parts = 1; found.length > 1; parts += 1)
      found = found.filter((path) => endOf(path, parts) === endOf(module, parts));
    return found.length === 1 ? specifierOf(found[0]) : undefined;
  };
  const redirectBuilt = (statement, name, path) => {
    const home = newHomeOf(join(folder, "packages", `${path.replace("/dist/", "/src/")}.ts`), name);
    return statement.replace(path, home?.replace(/^@destiny\/(\w+)/, "$1/dist") ?? path);
  };
  for (const file of files) {
    const redirect = (statement, list, from) => {
      const module = join(folder, pathOf(from, file));
      const names = list
        .match(/\w[^,]*/g)
        .filter((name) => !name.startsWith("type "))
        .map((name) => (Object.hasOwn(RENAMED, name.trim()) ? `${RENAMED[name.trim()]} as ${name}` : name));
      const moved = names.map((name) => newHomeOf(module, name.split(/\s/)[0]));
      if (moved.every((home) => home === undefined)) return statement;
      return names.map((name, at) => `import { ${name} } from "${moved[at] ?? from}";`).join(" ");
    };
    const text = readFileSync(join(folder, file), "utf8");
    writeFileSync(join(folder, file), text.replace(IMPORT, redirect).replace(BUILT_IMPORT, redirectBuilt));
  }
}

const endOf = (path, parts) => path.split("/").slice(-parts).join("/");

const specifierOf = (path) =>
  path.replace(SOURCE, (_, name, module) => (name === "destiny" ? path : `@destiny/${name}/${module}`));

function pathOf(specifier, importer) {
  if (specifier.startsWith(".")) return join(dirname(importer), specifier);
  return specifier.replace(/^@destiny\/(\w+)\/(.*)/, "packages/$1/src/$2.ts");
}

function mayExport(module, name) {
  const pattern = new RegExp(`^export (\\*|(const )?\\{[^}]*\\b${name}\\b|[a-z* ]+ ${name}\\b)`, "m");
  return existsSync(module) && pattern.test(readFileSync(module, "utf8"));
}

/** For each exported name, the modules that declare it. */
function homesOfNames(folder) {
  const homes = new Map();
  for (const file of readdirSync(join(folder, "packages"), { recursive: true })) {
    if (!/^\w+\/src\/.*(?<!\.test)\.ts$/.test(file)) continue;
    const path = join(folder, "packages", file);
    for (const [, name] of readFileSync(path, "utf8").matchAll(EXPORT))
      homes.set(name, [...new Set(homes.get(name)).add(path)]);
  }
  return homes;
}
