import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Findings, findingsFrom, SHOWN } from "../claims/from-folder.ts";
import { claimsTable, reasonText } from "../claims/page.ts";
import { resultTables, TERMS } from "../claims/results-page.ts";
import { originText, warningsOf } from "./origin.ts";
import { escaped, type Table } from "./report.ts";

const PAGE_TITLE = "The paper's evaluation, simulated";
const NO_RESULTS =
  "These records decide none of the main claims, which need the paper's cluster sizes. In small clusters, votes from all to all cost less than Destiny's certificates.";
const TITLE = /^# (.*)$/m;
const DRAWING = /^!\[(.*)\]\((.*)\)$/gm;
/** The title of a page's first table, its note if it has one, and its rows. */
const FIRST_TABLE = /^## (.*)\s+([^|\s].*)?\s*((?:^\|.*\|\r?\n)+)/m;

const STYLE = `
  :root { color-scheme: light; }
  body { max-width: 1340px; margin: 0 auto; padding: 16px; font: 15px/1.5 system-ui, sans-serif; color: #171b24; }
  p { max-width: 62em; }
  nav { display: flex; flex-wrap: wrap; gap: 6px 18px; }
  figure { margin: 12px 0 28px; overflow-x: auto; }
  figcaption, caption, small, .note { color: #5a6272; }
  object { display: block; max-width: 100%; }
  table { border-collapse: collapse; }
  caption { text-align: left; }
  th, td { padding: 4px 14px 4px 0; border-top: 1px solid #e6e8ee; text-align: left; vertical-align: top; }
  small { display: block; }
  .warning { padding: 8px 12px; border-left: 4px solid #c77700; background: #fff6e5; }
  .claims td:first-child { min-width: 300px; }
  .pass td:nth-last-child(2) { color: #14713c; }
  .fail td:nth-last-child(2) { color: #b3261e; }
`;

/**
 * Writes `index.html` beside the folders of the figures: the headline results, all figures that there are,
 * and the claims. Returns its path.
 */
export function writeWebPage(folder: string, findings: Findings = findingsFrom(folder)): string {
  const figures = SHOWN.filter((name) => existsSync(join(folder, name, "README.md"))).map((name) => {
    const text = readFileSync(join(folder, name, "README.md"), "utf8");
    return { name, text, title: TITLE.exec(text)?.[1] ?? name };
  });
  const links = figures.map(({ name, title }) => `<a href="#${name}">${escaped(title)}</a>`);
  const absent = SHOWN.filter((name) => !figures.some((each) => each.name === name));
  const path = join(folder, "index.html");
  writeFileSync(
    path,
    [
      '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">',
      '<meta name="viewport" content="width=device-width, initial-scale=1">',
      `<title>${PAGE_TITLE}</title>\n<style>${STYLE}</style>\n</head>\n<body>`,
      `<h1>${PAGE_TITLE}</h1>`,
      ...resultsSection(findings),
      `<h2>Figures</h2>\n<nav>${links.join("\n")}\n<a href="#claims">Claims</a></nav>`,
      `<p>Rest the pointer on a point to see the run, and what limits it.${absent.length === 0 ? "" : ` Not run: ${absent.join(", ")}.`}</p>`,
      ...figures.flatMap(figureSection),
      ...claimsSection(findings),
      "</body>\n</html>\n",
    ].join("\n"),
  );
  return path;
}

function resultsSection(findings: Findings): string[] {
  const [summary, ...others] = resultTables(findings) as [Table, ...Table[]];
  const figure = ({ headings, rows }: Table): string =>
    `<figure><table>\n<tr>${cells("th", headings)}</tr>\n${rows.map((row) => `<tr>${cells("td", row)}</tr>`).join("\n")}\n</table></figure>`;
  const paragraphs = (texts: readonly string[]): string[] => texts.map((text) => `<p>${escaped(text)}</p>`);
  const origin = [
    ...paragraphs([originText(findings.origin)]),
    ...warningsOf(findings.origin).map((text) => `<p class="warning">${escaped(text)}</p>`),
  ];
  if (findings.headlines.every(({ verdict }) => verdict === "not measured"))
    return [...origin, ...paragraphs([NO_RESULTS])];
  return [
    ...origin,
    `<h2 id="results">${summary.title}</h2>`,
    figure(summary),
    ...paragraphs(TERMS),
    ...others.flatMap((table) => [
      `<h3>${escaped(table.title)}</h3>`,
      figure(table),
      ...paragraphs(table.note?.split("\n\n") ?? []),
    ]),
  ];
}

function figureSection({ name, text, title }: Record<"name" | "text" | "title", string>): string[] {
  const drawings = [...text.matchAll(DRAWING)].map(([, caption = "", file = ""]) => {
    const source = escaped(`${name}/${file}`);
    const words = escaped(caption);
    return `<figure><object type="image/svg+xml" data="${source}" aria-label="${words}">${words}</object><figcaption>${words}</figcaption></figure>`;
  });
  return [
    `<h2 id="${name}">${escaped(title)}</h2>`,
    ...(drawings.length === 0 ? firstTable(text) : drawings),
    `<p><a href="${name}/README.md">Tables</a>, <a href="${name}/">records</a></p>`,
  ];
}

function claimsSection({ claims }: Findings): string[] {
  const { headings, rows } = claimsTable(claims);
  return [
    '<h2 id="claims">Every claim of the paper, and what was simulated</h2>',
    `<figure><table class="claims">\n<tr>${cells("th", ["claim", ...headings])}</tr>`,
    ...claims.map((result, index) => {
      const { claim, verdict, reason } = result;
      const why = reason === null ? "" : `<small>${escaped(reasonText(result))}</small>`;
      return `<tr class="${verdict.replace(" ", "-")}"><td>${escaped(claim)}${why}</td>${cells("td", rows[index] ?? [])}</tr>`;
    }),
    "</table></figure>",
  ];
}

/** For a figure that has no drawing. */
function firstTable(markdown: string): string[] {
  const [, title = "", note = "", table = ""] = FIRST_TABLE.exec(markdown) ?? [];
  const lines = table.trim().split("\n");
  const [headings = [], , ...rows] = lines.map((line) => line.trim().slice(2, -2).split(" | "));
  return [
    `<figure><table>\n<caption>${escaped(`${title}. ${note}`.trim())}</caption>\n<tr>${cells("th", headings)}</tr>`,
    ...rows.map((row) => `<tr>${cells("td", row)}</tr>`),
    "</table></figure>",
  ];
}

function cells(tag: string, texts: readonly unknown[]): string {
  return texts.map((text) => `<${tag}>${escaped(String(text))}</${tag}>`).join("");
}
