// Writes docs/reference/ from the sources and the built packages. With --check, it writes nothing and fails if a page is outdated.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { commandsPage } from "./reference/commands.mjs";
import { errorsPage } from "./reference/errors.mjs";
import { limitsPage } from "./reference/limits.mjs";
import { metricsPage } from "./reference/metrics.mjs";
import { settingsPage } from "./reference/settings.mjs";

const PAGES = {
  commands: commandsPage,
  settings: settingsPage,
  limits: limitsPage,
  errors: errorsPage,
  metrics: metricsPage,
};
const NOTICE = "<!-- `npm run reference` generates this page from the code. Do not edit it. -->";

for (const [name, generate] of Object.entries(PAGES)) {
  const path = `docs/reference/${name}.md`;
  const file = new URL(`../${path}`, import.meta.url);
  const page = `${[NOTICE, ...(await generate())].join("\n\n")}\n`;
  if (!process.argv.includes("--check")) writeFileSync(file, page);
  else if (!existsSync(file) || readFileSync(file, "utf8") !== page) {
    console.error(`${path} is outdated: run npm run reference`);
    process.exitCode = 1;
  }
}
