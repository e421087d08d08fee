// Copies the manual, and every file of the repository that it links to, into one folder from which the site is built.
// The manual links to pages and sources outside docs/, and a site can only contain what is below its own folder.
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";

const { dirname, extname, join } = posix;
const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const IMAGE = /\.(png|svg)$/;
/** Matches code, which stays as it is, or a relative link with its path and its anchor. */
const CODE_OR_LINK = /^ *```.*?^ *```|`[^`\n]*`|\]\((?![a-z]+:)([^()\s#]+)(#[^()\s]*)?\)/gms;

/** Writes the site's pages into a folder, starting from the manual's first page. Throws if a link leads to no file. */
export function collectPages(folder) {
  rmSync(folder, { recursive: true, force: true });
  const files = new Set(["docs/README.md"]);
  // The loop also visits the files that are added while it runs.
  for (const file of files) {
    const destination = join(folder, sitePathOf(file));
    mkdirSync(dirname(destination), { recursive: true });
    if (IMAGE.test(file)) copyFileSync(join(ROOT, file), destination);
    else if (file.endsWith(".md")) writeFileSync(destination, withSiteLinks(file, files));
    else writeFileSync(destination, listingOf(file));
  }
}

/** The path of a repository's file in the site. */
function sitePathOf(file) {
  const path = file.startsWith("docs/") ? file.slice("docs".length) : `/repository/${file}`;
  if (IMAGE.test(path)) return path;
  // With its extension at the end, the address of a source file would be taken for a download.
  return path.endsWith(".md") ? path.replace(/README\.md$/, "index.md") : `${path}-source.md`;
}

/** The text of a page with links that work in the site. Adds the links' targets to `files`. */
function withSiteLinks(page, files) {
  return readFileSync(join(ROOT, page), "utf8")
    .replace(/^<!--.*-->\n+/, "")
    .replaceAll(CODE_OR_LINK, (match, path, anchor = "") => {
      if (path === undefined) return match;
      const linked = join(dirname(page), decodeURIComponent(path));
      const isFolder = statSync(join(ROOT, linked), { throwIfNoEntry: false })?.isDirectory();
      const target = isFolder ? join(linked, "README.md") : linked;
      if (!existsSync(join(ROOT, target))) throw new Error(`${page} has a dead link to ${path}`);
      files.add(target);
      return `](${sitePathOf(target)}${anchor})`;
    });
}

/** A page that shows a source file. */
function listingOf(file) {
  const fence = "`````";
  const source = readFileSync(join(ROOT, file), "utf8");
  return `# ${file}\n\n${fence}${extname(file).slice(1)}\n${source}${fence}\n`;
}
