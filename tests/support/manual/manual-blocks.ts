// Reads the examples of the pages for users. CONTRIBUTING.md says how examples are written.
import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";

const ROOT = new URL("../../../", import.meta.url);

/** A block of code in a page. */
export interface Block {
  readonly page: string;
  readonly language: string;
  /** The name in its first comment, or else one that is made of the page's name. */
  readonly file: string;
  readonly source: string;
}

function blocksOf(page: string): Block[] {
  const blocks = readFileSync(new URL(page, ROOT), "utf8").matchAll(/^```(\w*)\n(.*?)^```/gms);
  return [...blocks].map(([, language = "", source = ""], index) => {
    const name = /^(?:\/\/|<!--) ([\w./-]+\.(?:ts|json|html))\b/.exec(source)?.[1];
    return { page, language, source, file: name ?? `${basename(page, ".md")}-${index + 1}.${language}` };
  });
}

/** The blocks of the README, the manual and the details of services, in the order of each page. */
export const BLOCKS: readonly Block[] = readdirSync(new URL("docs", ROOT))
  .filter((name) => name.endsWith(".md"))
  .map((name) => `docs/${name}`)
  .concat("README.md", "docs/reference/service-details.md")
  .flatMap(blocksOf);

/** The commands of a block that have the prompt `$`, each with the output below it. */
export function commandsOf({ language, source }: Block): { line: string; output: string }[] {
  if (language !== "console") return [];
  const commands = source.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm);
  return [...commands].map(([, line = "", output = ""]) => ({ line, output }));
}

/** Whether a block is a program for Node that no command of the manual runs. */
export function isScript({ language, source, file }: Block): boolean {
  if (language !== "ts" || /^export default |runs until it is stopped$|"destiny\/browser"/m.test(source))
    return false;
  return !BLOCKS.flatMap(commandsOf).some(({ line }) => line.endsWith(` ${file}`));
}

/** Whether a block is a script that needs no cluster. */
export function isUnitScript(block: Block): boolean {
  return isScript(block) && block.source.includes("testService(");
}

/** What a script prints: the comment behind each of its `console.log` lines. */
export function printedBy({ source }: Block): string {
  return [...source.matchAll(/^ *console\.log\(.*; \/\/ (.*\n)/gm)].map(([, text]) => text).join("");
}

/** Matches the output that a page shows. `…` is any text in a line, or any lines if it stands alone. */
export function patternOf(output: string): RegExp {
  const quoted = output.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&");
  return new RegExp(`^${quoted.replaceAll(/^…\n/gm, "[^]*").replaceAll("…", ".*")}$`);
}

/** Like {@link patternOf}, but any fingerprint, shortened id or slot matches, because each run has others. */
export function patternOfAnyRun(output: string): RegExp {
  return patternOf(output.replaceAll(/\b[\da-f]{4}(-[\da-f]{4}){5}|\b[\da-f]{8}…|(?<=slot )\d+/g, "…"));
}

/** The block of a page that contains `text`. */
export function shownIn(page: string, text: string): string {
  const found = BLOCKS.find((block) => block.page === page && block.source.includes(text));
  if (found === undefined) throw new Error(`no block of ${page} has "${text}"`);
  return found.source;
}
