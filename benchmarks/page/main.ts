// Writes the tables of docs/performance.md anew from the records in benchmarks/results. Usage: npm run results:performance
import { writeFileSync } from "node:fs";
import { PAGE, renewedPage } from "./speed-page.ts";

writeFileSync(PAGE, renewedPage());
