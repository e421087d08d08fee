import { existsSync } from "node:fs";
import { dirname, relative } from "node:path";

const ENDINGS = [".ts", ".mts", ".js", ".mjs", "/index.ts", "/index.js"];

const INTERNAL_ADVICE =
  'Import from "destiny" and its subpaths, because the paths of @destiny/… are internal. ' +
  "If a cluster of an earlier release runs this program, first run destiny migrate --check on its folder";

/** Node's messages for usual mistakes with imports, each with advice that is made of the message's groups. */
const MISTAKES: readonly (readonly [RegExp, (first: string, second: string) => string | undefined])[] = [
  [/Cannot find (?:package|module) '[^']*(?:@destiny\/|\/packages\/core\/dist\/)/, () => INTERNAL_ADVICE],
  [/(?:Cannot find module|Directory import) '(.+?)' .*?imported from (.+)/, adviceForFile],
  [/module '(.+?)' does not provide an export named '(.+?)'/, adviceForExport],
  [
    /Named export '(.+?)' not found\. The requested module '(.+?)'/,
    (name, from) => adviceForExport(from, name),
  ],
  [/Cannot find package '(.+?)'/, adviceForPackage],
  [/needs an import (?:attribute|assertion) of .*json/, () => 'Add with { type: "json" } to the import'],
  [
    /Unknown file extension "\.(?:[jt]sx|css)"/,
    () => "Node cannot load a page's files: move what both need into a .ts file",
  ],
];

/** An error's text, followed by any {@link importAdvice}. */
export function withImportAdvice(text: string, error: unknown = new Error(text)): string {
  const advice = importAdvice(error);
  return advice === undefined ? text : `${text}. ${advice}`;
}

/** What to change, if an error comes from a usual mistake with an import. */
export function importAdvice(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  for (const [pattern, advise] of MISTAKES) {
    const match = pattern.exec(error.message);
    if (match !== null) return advise(match[1] ?? "", match[2] ?? "");
  }
  return undefined;
}

function adviceForFile(missing: string, importer: string): string | undefined {
  const stem = missing.replace(/\.m?[jt]s$|\/$/, "");
  const meant = ENDINGS.map((ending) => `${stem}${ending}`).find((path) => existsSync(path));
  if (meant === undefined) return undefined;
  const path = relative(dirname(importer), meant).replace(/^(?!\.\.\/)/, "./");
  return `An import needs the file's full name: write "${path.replace(/^.*node_modules\//, "")}"`;
}

function adviceForExport(from: string, name: string): string {
  if (name === "default") return `The module has no default export: write import { NAME } from "${from}"`;
  if (from === "destiny" && /^(testService|testId|startCluster)$/.test(name))
    return `Import ${name} from "destiny/testing", in a file that the service does not import`;
  return `If ${name} is a type, write import type { ${name} } from "${from}"`;
}

function adviceForPackage(name: string): string {
  if (name === "destiny")
    return "Run npm install in a project of destiny create, or install Destiny's packed file: the registry's package of that name is another project";
  const own =
    'Import your own files by a path that begins with "./" or "../", because "paths" of tsconfig.json do not apply';
  return /^(@\/|~)|\.ts$/.test(name) ? own : `If ${name} is a package, install it with npm. ${own}`;
}
