// Runs pieces as process groups, and records their outcomes. An interrupted piece has no outcome.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, closeSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { lineOf } from "./summary.mjs";

const HANG_MILLIS = 2 * 3_600_000;

function endGroup({ pid }) {
  try {
    process.kill(-pid, "SIGKILL");
  } catch (error) {
    if (error.code !== "ESRCH") throw error;
  }
}

const quoted = (word) => (/^[\w=/.,:-]+$/.test(word) ? word : JSON.stringify(word));

async function run({ command, env = {} }, log) {
  const report = resolve(`${log}.files`);
  writeFileSync(report, "");
  writeFileSync(
    log,
    `${[...Object.entries(env).map((pair) => pair.join("=")), ...command.map(quoted)].join(" ")}\n`,
  );
  const output = openSync(log, "a");
  const begin = performance.now();
  const child = spawn(command[0], command.slice(1), {
    env: { ...process.env, ...env, NO_COLOR: "1", DESTINY_FILE_REPORT: report },
    stdio: ["ignore", output, output],
    detached: true,
  });
  closeSync(output);
  // On SIGTERM, Vitest and the planted bugs end the process groups that they have started.
  const interrupt = () => process.kill(-child.pid, "SIGTERM");
  process.once("exit", interrupt);
  const watchdog = setTimeout(() => {
    appendFileSync(log, "The piece was ended after two hours.\n");
    endGroup(child);
  }, HANG_MILLIS);
  const [code] = await once(child, "exit");
  clearTimeout(watchdog);
  process.off("exit", interrupt);
  endGroup(child);

  const files = readFileSync(report, "utf8")
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));
  rmSync(report);
  const isEmpty = files.length > 0 && files.every((file) => file.passed + file.failed + file.skipped === 0);
  if (isEmpty) appendFileSync(log, "The piece has found no test.\n");
  const seconds = Math.round((performance.now() - begin) / 1000);
  return { status: code === 0 && !isEmpty ? "passed" : "failed", seconds, log, files };
}

/** Starts the pieces in their order, `jobs` at a time. No piece runs beside one that is `alone`. */
export async function runPieces(pieces, jobs, journal) {
  const running = new Set();
  let ended = 0;
  for (const piece of pieces) {
    while (running.size >= (piece.alone ? 1 : jobs)) await Promise.race(running);
    const attempt = run(piece, journal.newLogOf(piece)).then((result) => {
      running.delete(attempt);
      journal.record(piece, result);
      ended += 1;
      console.log(`${`${ended}/${pieces.length}`.padStart(7)} ${lineOf(journal.outcomeOf(piece))}`);
    });
    running.add(attempt);
    if (piece.alone) await attempt;
  }
  await Promise.all(running);
}
