// `node --import destiny/typescript program.ts`: Node loads TypeScript as a replica does.
import { importAdvice } from "@destiny/runtime/loading/import-advice";
import { loadTypeScript } from "@destiny/runtime/loading/load-typescript";

// As in the "engines" of package.json, of which npm only warns.
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    `destiny: Node ${process.versions.node} lacks what is needed: install Node 26 or newer\n`,
  );
  process.exit(2);
}
loadTypeScript();
process.on("uncaughtExceptionMonitor", (error) => {
  const advice = importAdvice(error);
  if (advice !== undefined) process.stderr.write(`destiny: ${advice}\n\n`);
});
