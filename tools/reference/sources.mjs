// Reads comments and constants from the packages' sources, and loads their modules.
// A module is named by its package and its path without `src` and extension, as in `core/wire/limits`.
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { placeOf } from "../shipped-packages.mjs";

// An import would first scan the compiler's 9 MB for exports, which takes a second.
const ts = createRequire(import.meta.url)("typescript");

const urlOf = (path) => new URL(`../../${placeOf(path)}`, import.meta.url);
const OPERATORS = {
  "*": (a, b) => a * b,
  "**": (a, b) => a ** b,
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
};

/** Imports a module. */
export const load = (module) => import(urlOf(`${module.replace("/", "/src/")}.ts`).href);

/** The source text of a module. */
export const textOf = (module) => readFileSync(urlOf(`${module.replace("/", "/src/")}.ts`), "utf8");

/** The modules in a package or in one of its folders, without tests and benchmarks. */
export function modulesIn(folder) {
  return readdirSync(urlOf(`${folder}/`.replace("/", "/src/")), { recursive: true })
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .map((file) => `${folder}/${file.slice(0, -".ts".length)}`)
    .sort();
}

const parse = (module) => ts.createSourceFile(module, textOf(module), ts.ScriptTarget.Latest, true);

function declarationIn(file, name) {
  const found = file.statements
    .flatMap((statement) => statement.declarationList?.declarations ?? [statement])
    .find((declaration) => declaration.name?.text === name);
  if (found === undefined) throw new Error(`${file.fileName} does not declare ${name}`);
  return found;
}

/** The last documentation comment in a piece of source, as one line of Markdown. */
function descriptionIn(source, subject) {
  const comment = [...source.matchAll(/\/\*\*(.*?)\*\//gs)].at(-1)?.[1];
  if (comment === undefined) throw new Error(`${subject} needs a comment, which the reference shows`);
  return comment
    .replaceAll(/\s*\n\s*\*?\s*/g, " ")
    .replaceAll(/\{@link (?:\w+\.)?(\w+)\}/g, "`$1`")
    .trim();
}

/** The name, type and comment of each field of an interface. */
export function fieldsOf(module, name) {
  return declarationIn(parse(module), name).members.map((member) => ({
    name: member.name.text,
    type: member.type.getText(),
    description: descriptionIn(member.getFullText(), `${name}.${member.name.text}`),
  }));
}

/** The value and comment of each member of a union of strings. */
export function membersOf(module, name) {
  const file = parse(module);
  const union = declarationIn(file, name).type;
  return union.types.map((member, index) => {
    const before = file.text.slice(union.types[index - 1]?.end ?? union.pos, member.end);
    const value = member.literal.text;
    return { value, description: descriptionIn(before, `${name} "${value}"`) };
  });
}

/** The value of a numeric constant, exported or not: `NAME`, or `NAME.field` of an object. */
export function constantOf(module, path) {
  return valueAt(parse(module), path);
}

function valueAt(file, path) {
  const [name, field] = path.split(".");
  const { initializer } = declarationIn(file, name);
  if (field === undefined) return evaluate(file, initializer);
  const { properties } = ts.isAsExpression(initializer) ? initializer.expression : initializer;
  const property = properties.find((each) => each.name.text === field);
  if (property === undefined) throw new Error(`${file.fileName} does not declare ${path}`);
  return evaluate(file, property.initializer);
}

function evaluate(file, node) {
  if (ts.isNumericLiteral(node)) return Number(node.text);
  if (ts.isIdentifier(node)) return valueAt(file, node.text);
  const operate = ts.isBinaryExpression(node) ? OPERATORS[node.operatorToken.getText()] : undefined;
  if (operate === undefined) throw new Error(`${file.fileName}: ${node.getText()} is not plain arithmetic`);
  return operate(evaluate(file, node.left), evaluate(file, node.right));
}
