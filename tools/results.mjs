// Writes every page, picture and sentence that follows from the records in lab/records/ anew. Runs no figure.
import { fileURLToPath } from "node:url";
import { originText, warningsOf } from "../lab/experiments/src/figures/origin.ts";
import { renewPages } from "../lab/experiments/src/figures/repository-pages.ts";

const { origin } = renewPages(fileURLToPath(new URL("..", import.meta.url)));
process.stdout.write(`${[originText(origin), ...warningsOf(origin)].join("\n")}\n`);
