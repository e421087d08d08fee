import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { run } from "../support/shell.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const SITE = join(ROOT, "docs/.vitepress/dist");
const HANG_MILLIS = 900_000;

const filesOf = (folder: string): string[] => readdirSync(folder, { recursive: true }).map(String);
const read = (file: string): string => readFileSync(join(SITE, file), "utf8");

// The build itself fails if a page links to a file that does not exist.
beforeAll(async () => void (await run(ROOT, "npm", "run", "docs")), HANG_MILLIS);

test("every link of the site, also in its navigation, leads to a file and to a heading that exist", () => {
  const files = new Set(filesOf(SITE));
  const pages = new Map(
    [...files].filter((file) => file.endsWith(".html")).map((file) => [file, read(file)]),
  );
  const isDead = (page: string, link: string): boolean => {
    const { pathname, hash } = new URL(link, `file:///${page}`);
    const file = decodeURIComponent(pathname.replace(/\/$/, "/index.html").slice(1));
    if (hash === "") return !files.has(file);
    return !pages.get(file)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`);
  };
  const links = [...pages].flatMap(([page, html]) =>
    [...html.matchAll(/<(?:a|img) [^>]*?(?:href|src)="(?![a-z]+:)([^"]+)"/g)].map(([, link]) => [
      page,
      link!,
    ]),
  );
  expect(links.length).toBeGreaterThan(1_000);
  expect(links.filter(([page, link]) => isDead(page!, link!))).toEqual([]);
});

test("the site has every page of docs/", async () => {
  const pages = (await run(join(ROOT, "docs"), "git", "ls-files", "*.md")).trim().split("\n");
  const expected = pages.map((page) => page.replace("README.md", "index.md").replace(/\.md$/, ".html"));
  const files = filesOf(SITE);
  expect(expected.filter((page) => !files.includes(page))).toEqual([]);
});

test("the search covers the manual and its reference, and leaves out the pages for maintainers", () => {
  const index = read(filesOf(SITE).find((file) => file.includes("localSearchIndex"))!);
  expect(index).toContain("/recovery.html#backups");
  expect(index).toContain("/reference/settings.html#environment-variables");
  expect(index).toContain("/design.html#epochs");
  expect(index).not.toContain("/maintainers/");
});
