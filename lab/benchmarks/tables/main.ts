// Writes the tables of the pages anew from the records in lab/benchmarks/results.
import { writeFileSync } from "node:fs";
import { renewedPages } from "./speed-page.ts";

for (const [file, text] of renewedPages()) writeFileSync(file, text);
