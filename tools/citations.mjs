// Whether what a source cites is in this repository: pages by name and section, and the codes of dqbft.md.
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";

const CITED = /\b([a-z][a-z-]*\.md)(?: (\d+(?:\.\d+)*))?/g;
const CODE = /\b([CH]\d{1,2})\b/g;
/** Sections of our pages are numbered headings, and numbered paragraphs or list items below them. */
const HEADING = /^#+ (\d+(?:\.\d+)*)\.? /;
const ITEM = /^(\d+)\. /;
const PARAGRAPH = /^(\d+\.\d+) /;

/** Reads the pages that may be cited, given all files of the repository, and returns a function that names broken references in a line. */
export function referencesOf(root, files) {
  const pages = new Map();
  for (const file of files.filter((each) => each.endsWith(".md"))) {
    const name = basename(file);
    const sections = pages.get(name) ?? new Set();
    for (const section of sectionsOf(readFileSync(join(root, file), "utf8"))) sections.add(section);
    pages.set(name, sections);
  }
  const codes = new Set();
  const dqbft = files.find((each) => basename(each) === "dqbft.md");
  for (const [, code] of readFileSync(join(root, dqbft), "utf8").matchAll(/^\| ([CH]\d+) \|/gm))
    codes.add(code);
  const isThere = (name, section) =>
    pages.has(name) && (section === undefined || pages.get(name).has(section));
  return (text) => {
    const comment = /(?:\/\/|\/\*|^\s*\*|"source"|source:)(.*)$/.exec(text)?.[1] ?? "";
    const missing = [...comment.matchAll(CITED)].filter(([, name, section]) => !isThere(name, section));
    const undefinedCodes = [...comment.matchAll(CODE)].filter(([code]) => !codes.has(code));
    return [...missing, ...undefinedCodes].map(([cited]) => cited);
  };
}

function sectionsOf(page) {
  const sections = [];
  let heading = "";
  for (const line of page.split("\n")) {
    const numbered = HEADING.exec(line)?.[1];
    if (numbered !== undefined) heading = numbered;
    else if (line.startsWith("#")) heading = "";
    if (numbered !== undefined) sections.push(numbered);
    const item = ITEM.exec(line)?.[1];
    if (item !== undefined && heading !== "") sections.push(`${heading}.${item}`);
    const paragraph = PARAGRAPH.exec(line)?.[1];
    if (paragraph !== undefined) sections.push(paragraph);
  }
  return sections;
}
