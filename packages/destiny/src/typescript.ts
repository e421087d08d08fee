// `node --import destiny/typescript program.ts`: Node loads TypeScript as a replica does.
import { importAdvice } from "@destiny/runtime/loading/import-advice";
import { loadTypeScript } from "@destiny/runtime/loading/load-typescript";

loadTypeScript();
process.on("uncaughtExceptionMonitor", (error) => {
  const advice = importAdvice(error);
  if (advice !== undefined) process.stderr.write(`destiny: ${advice}\n\n`);
});
