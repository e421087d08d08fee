// Writes docs/reference/api/ from the sources with TypeDoc. With --check, it only fails if a page is outdated.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Application, Converter } from "typedoc";
import { MarkdownPageEvent, load as markdown } from "typedoc-plugin-markdown";

const at = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const PAGES = at("docs/reference/api");
/** Each page's name, entry point and contents. */
const MODULES = [
  ["destiny", "packages/destiny/src/index.ts", "`destiny`: services, clients in Node, the key-value store"],
  ["definitions", "tools/reference/api/definitions.ts", "the members of a service's definition"],
  [
    "browser",
    "packages/destiny/src/browser/index.ts",
    "`destiny/browser`: what differs from `destiny` in web pages",
  ],
  ["testing", "packages/destiny/src/testing.ts", "`destiny/testing`: `testService` and `startCluster`"],
];
const INDEX = `<!-- \`node tools/api-reference.mjs\` generates this folder from the code. Do not edit it. -->

# TypeScript API

| Page | Covers |
|---|---|
${MODULES.map(([name, , contents]) => `| [${name}](${name}.md) | ${contents} |`).join("\n")}

[Your own protocol](../../experiments/own-protocol.md) introduces \`destiny/lab\`.
`;

/** The sections that only repeat a signature, each up to the next heading. */
const REPETITION =
  /^#+ (Type Parameters|Parameters|Returns|Inherited from|Implementation of|Overrides)\n(?:(?!#).*\n)*/gm;
/** TypeDoc numbers equal headings differently from sites for repositories, so its links would miss. */
const LINK = /\[([^[\]]+)\]\((?:\w+\.md)?#[^)]*\)/g;

function shortened(page) {
  const text = page.replaceAll(REPETITION, "").replaceAll(/^(\*\*\*|#+ (Call|Get) Signature)\n\n/gm, "");
  return `${text.replaceAll(LINK, "$1").trimEnd()}\n`;
}

async function generate(out) {
  const app = await Application.bootstrapWithPlugins({
    name: "TypeScript API",
    plugin: [markdown],
    tsconfig: at("tools/reference/api/tsconfig.json"),
    entryPoints: MODULES.map(([, file]) => at(file)),
    out,
    readme: "none",
    router: "module",
    sort: ["alphabetical"],
    groupOrder: ["Functions", "Classes", "*"],
    sortEntryPoints: false,
    skipErrorChecking: true,
    disableSources: true,
    excludeExternals: true,
    excludeReferences: true,
    excludeProtected: true,
    hidePageHeader: true,
    hideBreadcrumbs: true,
    useCodeBlocks: true,
    expandParameters: true,
    expandObjects: true,
    parametersFormat: "table",
    logLevel: "Warn",
  });
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const [index, module] of project.children.entries()) [module.name] = MODULES[index];
  });
  app.renderer.on(MarkdownPageEvent.END, (page) => {
    page.contents = shortened(`${page.contents}\n`);
  });
  const project = await app.convert();
  await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error("TypeDoc has failed");
  writeFileSync(join(out, "README.md"), INDEX);
}

const contentOf = (folder) =>
  JSON.stringify(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")]));

if (process.argv.includes("--check")) {
  const fresh = mkdtempSync(join(tmpdir(), "destiny-api-"));
  try {
    await generate(fresh);
    if (contentOf(fresh) !== contentOf(PAGES)) {
      console.error("docs/reference/api is outdated: run node tools/api-reference.mjs");
      process.exitCode = 1;
    }
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
} else await generate(PAGES);
