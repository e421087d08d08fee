import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { editsOf, type PlantedBug } from "./planted-bug.ts";

/** The unit tests that CI runs. */
const OF_CI = /^(packages|lab)\/[^/]+\/src\/.+(?<!\.soak)\.test\.ts$/;
const SOAK_TAG = /tags: \[?"soak"/;
/** The tests that `agreementSuite` and `viewChangeSuite` register have their names here. */
const SUITES = "lab/check/src/suites";

const PROTOCOLS = ALL_PROTOCOLS.flatMap(({ name }) => [name, name.replace("single-", "")]);
/** What tables of cases put into the names of tests: the names of protocols, and numbers. */
const PARAMETER = new RegExp(`(?<![\\w-])(?:${PROTOCOLS.join("|")}|-?\\d+)(?![\\w-])`);

/** Why a bug cannot be planted in the sources below `root`, or null if it can. */
export function misfitOf(bug: PlantedBug, root: string): string | null {
  const edits = editsOf(bug);
  const missing = edits.find(({ file }) => !existsSync(join(root, file)));
  if (missing !== undefined) return `${missing.file} does not exist`;
  const sources = new Map<string, string>();
  for (const { file, find, replace = "" } of edits) {
    const parts = (sources.get(file) ?? readFileSync(join(root, file), "utf8")).split(find);
    if (parts.length !== 2) return `${file} holds this text ${parts.length - 1} times, not once: ${find}`;
    if (replace === find) return `an edit of ${file} changes nothing: ${find}`;
    sources.set(file, parts.join(replace));
  }
  return null;
}

/** Why CI runs nothing that is meant to notice a bug, or null if it runs the bug's test or recorded seed. */
export function gapInCi({ test }: PlantedBug, seed: number | undefined, root: string): string | null {
  if (test === undefined)
    return seed === undefined ? "it has no test and no seed: --write finds a seed" : null;
  const [file, name] = test;
  if (!existsSync(join(root, file))) return `${file} does not exist`;
  if (!OF_CI.test(file)) return `${file} is no unit test that CI runs`;
  const text = textOfTests(file, root);
  if (SOAK_TAG.test(text)) return `${file} has tests that CI skips: move them to a file of the soak`;
  const phrases = name
    .split(PARAMETER)
    .map((phrase) => phrase.replaceAll(/^[\s,:]+|[\s,:]+$/g, ""))
    .filter((phrase) => phrase !== "");
  const isNamed = text.includes(name) || (phrases.length > 0 && phrases.every((each) => text.includes(each)));
  return isNamed ? null : `${file} has no test "${name}"`;
}

function textOfTests(file: string, root: string): string {
  const text = readFileSync(join(root, file), "utf8");
  if (!text.includes('/suites.ts"')) return text;
  const suites = readdirSync(join(root, SUITES)).map((name) =>
    readFileSync(join(root, SUITES, name), "utf8"),
  );
  return [text, ...suites].join("\n");
}
