// Writes the tables of Unicode that decide what a service's regular expressions match
// (docs/design.md#regular-expressions). A feature level keeps its tables for good: for another version of Unicode,
// write another file.
//   node tools/unicode-tables.mjs
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import properties from "regenerate-unicode-properties";
import version from "regenerate-unicode-properties/unicode-version.js";
import upperCases from "regexpu-core/data/i-bmp-mappings.js";
import foldings from "regexpu-core/data/iu-foldings.js";
import valueAliases from "unicode-match-property-value-ecmascript/data/mappings.js";
import propertyAliases from "unicode-property-aliases-ecmascript";

const require = createRequire(import.meta.url);
const FOLDER = "../packages/runtime/src/realm/inside/patterns";
const PREFIXES = { General_Category: "gc=", Script: "sc=", Script_Extensions: "scx=" };

/** Each number as its distance from the one before, in base 36. */
const distances = (numbers) =>
  numbers.map((each, at) => (each - (numbers[at - 1] ?? 0)).toString(36)).join(" ");

function boundsOf(codes) {
  const bounds = [];
  for (const code of codes) bounds.push(...(bounds.at(-1) === code ? [bounds.pop() + 1] : [code, code + 1]));
  return bounds;
}

const tables = { aliases: {}, characters: {}, strings: {} };
for (const [kind, names] of properties)
  for (const name of names) {
    const { characters, strings } = require(`regenerate-unicode-properties/${kind}/${name}.js`);
    const key = (PREFIXES[kind] ?? "") + name;
    tables.characters[key] = distances(boundsOf(characters.toArray()));
    // RGI_Emoji is the union of the others.
    if (strings !== undefined && name !== "RGI_Emoji") tables.strings[key] = strings.join(" ");
  }
for (const [alias, name] of propertyAliases) if (name in tables.characters) tables.aliases[alias] = name;
for (const [kind, aliases] of valueAliases)
  for (const [alias, name] of aliases)
    if (alias !== name) tables.aliases[PREFIXES[kind] + alias] = PREFIXES[kind] + name;

/** Pairs of a character and the one that stands for all its cases. */
const pairs = (map) => distances([...map].flat());
tables.foldings = pairs(foldings);
// Without the flags u and v, characters are equal if their capitals are. The library lists those beyond ASCII.
const others = new Map([...Array(26).keys()].map((at) => [0x41 + at, [0x61 + at]]));
for (const [code, cases] of upperCases)
  for (const other of [cases].flat()) {
    others.set(code, [...(others.get(code) ?? []), other]);
    others.set(other, [...(others.get(other) ?? []), code]);
  }
function lowestCaseOf(code) {
  const cases = new Set([code]);
  for (const each of cases) for (const other of others.get(each) ?? []) cases.add(other);
  return Math.min(...cases);
}
const codes = [...new Set([...others.keys(), ...[...others.values()].flat()])].sort(
  (one, other) => one - other,
);
tables.cases = pairs(
  codes
    .map((code) => [code, code < 0x80 ? code & ~32 : lowestCaseOf(code)])
    .filter(([one, other]) => one !== other),
);

const file = new URL(`${FOLDER}/unicode-${Number.parseInt(version, 10)}.json`, import.meta.url);
writeFileSync(file, `${JSON.stringify(tables, null, 2)}\n`);
