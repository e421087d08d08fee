import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { evidenceFrom } from "../claims/from-folder.ts";
import { claimsTable, reasonText } from "../claims/page.ts";
import { judgeClaims } from "../claims/verdict.ts";
import { FIGURES } from "../experiments/catalogue.ts";

const TITLE = /^# (.*)$/m;
const DRAWING = /^!\[(.*)\]\((.*)\)$/gm;
const FIRST_TABLE = /(?:^\|.*\|\r?\n)+/m;

const STYLE = `
  :root { color-scheme: light; }
  body { max-width: 1340px; margin: 0 auto; padding: 16px; font: 15px/1.5 system-ui, sans-serif; color: #171b24; }
  nav { display: flex; flex-wrap: wrap; gap: 6px 18px; }
  figure { margin: 12px 0 28px; overflow-x: auto; }
  figcaption { color: #5a6272; }
  object { display: block; max-width: 100%; }
  table { border-collapse: collapse; }
  th, td { padding: 4px 10px 4px 0; border-top: 1px solid #e6e8ee; text-align: left; vertical-align: top; }
  #claims + table td:first-child { min-width: 360px; }
  small { display: block; color: #5a6272; }
  .pass td:nth-last-child(2) { color: #14713c; }
  .fail td:nth-last-child(2) { color: #b3261e; }
`;

/** Writes `index.html` beside the folders of the figures: all that there are, with the paper's claims. Returns its path. */
export function writeWebPage(folder: string): string {
  const figures = FIGURES.filter((name) => existsSync(join(folder, name, "README.md"))).map((name) => {
    const text = readFileSync(join(folder, name, "README.md"), "utf8");
    return { name, text, title: TITLE.exec(text)?.[1] ?? name, drawings: [...text.matchAll(DRAWING)] };
  });
  const links = figures.map(({ name, title }) => `<a href="#${name}">${escaped(title)}</a>`);
  const sections = figures.flatMap(({ name, text, title, drawings }) => [
    `<h2 id="${name}">${escaped(title)}</h2>`,
    ...drawings.map(([, caption = "", file = ""]) => {
      const source = `${name}/${file}`;
      return `<figure><object type="image/svg+xml" data="${source}" aria-label="${escaped(caption)}">${escaped(caption)}</object><figcaption>${escaped(caption)}</figcaption></figure>`;
    }),
    ...(drawings.length === 0 ? firstTable(text) : []),
    `<p><a href="${name}/README.md">Tables</a>, <a href="${name}/">records</a></p>`,
  ]);
  const path = join(folder, "index.html");
  writeFileSync(
    path,
    [
      '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">',
      '<meta name="viewport" content="width=device-width, initial-scale=1">',
      `<title>The paper's evaluation</title>\n<style>${STYLE}</style>\n</head>\n<body>`,
      "<h1>The paper's evaluation</h1>",
      "<p>Rest the pointer on a point to see the run, and what limits it.</p>",
      `<nav>${links.join("\n")}\n<a href="#claims">Claims</a></nav>`,
      ...sections,
      claimsSection(folder),
      "</body>\n</html>\n",
    ].join("\n"),
  );
  return path;
}

function claimsSection(folder: string): string {
  const judged = judgeClaims(evidenceFrom(folder).evidence);
  const { headings, rows } = claimsTable(judged);
  return [
    '<h2 id="claims">What the paper says, and what was measured</h2>',
    `<table>\n<tr>${cells("th", ["claim", ...headings])}</tr>`,
    ...judged.map((result, index) => {
      const { claim, verdict, reason } = result;
      const why = reason === null ? "" : `<small>${escaped(reasonText(result))}</small>`;
      return `<tr class="${verdict.replace(" ", "-")}"><td>${escaped(claim)}${why}</td>${cells("td", rows[index] ?? [])}</tr>`;
    }),
    "</table>",
  ].join("\n");
}

/** For a figure that is a table in the paper too. */
function firstTable(markdown: string): string[] {
  const lines = FIRST_TABLE.exec(markdown)?.[0].trim().split("\n") ?? [];
  const [headings = [], , ...rows] = lines.map((line) => line.trim().slice(2, -2).split(" | "));
  return [
    `<table>\n<tr>${cells("th", headings)}</tr>`,
    ...rows.map((row) => `<tr>${cells("td", row)}</tr>`),
    "</table>",
  ];
}

function cells(tag: string, texts: readonly unknown[]): string {
  return texts.map((text) => `<${tag}>${escaped(String(text))}</${tag}>`).join("");
}

function escaped(text: string): string {
  const entities: Readonly<Record<string, string>> = {
    "&": "&amp;",
    "<": "&lt;",
    ">": "&gt;",
    '"': "&quot;",
  };
  return text.replaceAll(/[&<>"]/g, (character) => entities[character] ?? character);
}
