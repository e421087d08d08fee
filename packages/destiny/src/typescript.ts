// `node --import destiny/typescript program.ts`: Node 20 runs TypeScript as newer versions do by themselves.
import { importAdvice } from "@destiny/node/service/loading/import-advice";
import { loadTypeScript } from "@destiny/node/service/loading/load-typescript";

loadTypeScript();
process.on("uncaughtExceptionMonitor", (error) => {
  const advice = importAdvice(error);
  if (advice !== undefined) process.stderr.write(`destiny: ${advice}\n\n`);
});
