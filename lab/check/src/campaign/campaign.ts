import type { ChildProcess } from "node:child_process";
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import { forkNode } from "@destiny/system/process/start-node";
import type { Finding } from "../run/run.ts";
import { Tally } from "../run/tally.ts";
import { type NamedSubject, playSeed, type SeedResult, type Subject } from "./subject.ts";
import type { PlayedSeed, ToWorker } from "./worker-main.ts";

/** A range of seeds, both ends included. */
export interface Seeds {
  readonly first: number;
  readonly last: number;
}

/** A seed in which an oracle saw something. */
export type FailedSeed = Pick<SeedResult, "seed" | "finding">;

export interface CampaignResult {
  readonly seeds: number;
  readonly tally: Tally;
  readonly failures: readonly FailedSeed[];
}

export interface CampaignOptions extends NamedSubject {
  readonly seeds: Seeds;
  /** Processes that share the seeds. */
  readonly jobs: number;
  readonly signal: AbortSignal;
  readonly onSeed: (done: number, failures: number) => void;
  /** Ends the campaign early, at the first finding for which it returns true. */
  readonly stopsAt?: (finding: Finding) => boolean;
  /** Environment variables that the processes get in addition to those of this process. */
  readonly env?: Readonly<Record<string, string>>;
}

/** Adds up the seeds of a campaign as they are played. */
class Results implements CampaignResult {
  seeds = 0;
  readonly tally = new Tally();
  readonly failures: FailedSeed[] = [];

  add({ seed, finding, tally }: PlayedSeed): void {
    this.seeds += 1;
    this.tally.merge(tally);
    if (finding === null) return;
    this.failures.push({ seed, finding });
    this.failures.sort((a, b) => a.seed - b.seed);
  }
}

/** Plays a range of seeds in this process. */
export function playSeeds(subject: Subject, { first, last }: Seeds): CampaignResult {
  const results = new Results();
  for (let seed = first; seed <= last; seed += 1) results.add(playSeed(subject, seed));
  return results;
}

/**
 * Plays a range of seeds in processes of their own. Rejects if the signal aborts, or a process ends by
 * itself.
 */
export async function runCampaign(options: CampaignOptions): Promise<CampaignResult> {
  const { seeds, jobs, signal, env } = options;
  const total = seeds.last - seeds.first + 1;
  signal.throwIfAborted();
  const workers = Array.from({ length: Math.min(jobs, total) }, () => launch(env));
  const kill = (): void => {
    for (const worker of workers) worker.kill("SIGKILL");
  };
  process.on("exit", kill);
  try {
    return await share(workers, options);
  } finally {
    kill();
    process.off("exit", kill);
  }
}

function share(workers: readonly ChildProcess[], options: CampaignOptions): Promise<CampaignResult> {
  const { seeds, signal, onSeed, stopsAt, jobs: _, env: __, ...subject } = options;
  const total = seeds.last - seeds.first + 1;
  const results = new Results();
  let next = seeds.first;
  return new Promise((resolve, reject) => {
    const give = (worker: ChildProcess): void => {
      if (next > seeds.last) return;
      const work: ToWorker = { ...subject, seed: next };
      next += 1;
      worker.send(work);
    };
    const take = (worker: ChildProcess, played: PlayedSeed): void => {
      results.add(played);
      onSeed(results.seeds, results.failures.length);
      const isStopped = played.finding !== null && stopsAt?.(played.finding) === true;
      if (isStopped || results.seeds === total) resolve(results);
      else give(worker);
    };
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
    for (const worker of workers) {
      worker.on("message", (message: PlayedSeed) => take(worker, message));
      worker.on("exit", (code) => reject(new Error(`a process of the campaign ended with status ${code}`)));
      give(worker);
    }
  });
}

function launch(env: CampaignOptions["env"]): ChildProcess {
  // The extension is ".ts" if this process runs the sources, as `npm run mutants` does.
  const extension = extname(import.meta.url);
  const entry = fileURLToPath(new URL(`./worker-main${extension}`, import.meta.url));
  return forkNode(entry, [], {
    env: { ...process.env, ...env },
    serialization: "advanced",
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
}
