import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Program, run } from "../shell.ts";
import { pause, until } from "../until.ts";

/** How long one step of an upgrade may take. */
export const STEP_MILLIS = 120_000;
/** Writes that each client must complete at every step. */
const WRITES_PER_STEP = 20;
/** This file exists from the start of a replica until the next step. */
const STARTING = "starting";
const PAUSE_MILLIS = 100;
/** A writer's statement after each write. It leaves processor time to others, above all to a replica that starts. */
export const PAUSE: string = `for (let pauses = 0; pauses < 20; pauses++) {
  await new Promise((resolve) => setTimeout(resolve, ${PAUSE_MILLIS} - (Date.now() % ${PAUSE_MILLIS})));
  if (!process.getBuiltinModule("node:fs").existsSync("${STARTING}")) break;
}`;

/**
 * Writes keys with the package `destiny` at this URL, reads each back, and prints it. Ends at the first failure. A put
 * that executed twice would give its key a second version.
 */
const storeWriter = (url: string): string => `
const { connect } = await import(${JSON.stringify(url)});
const db = await connect("cluster", { timeoutMillis: ${STEP_MILLIS} });
let next = 0;
await Promise.all(Array.from({ length: 4 }, async () => {
  for (;;) {
    const key = process.argv[2] + "-" + next++;
    await db.put(key, key);
    const { entry } = await db.getEntry(key);
    if (entry?.value !== key || entry.version !== 1) throw new Error(key + " is " + JSON.stringify(entry));
    console.log("acknowledged " + key);
    ${PAUSE}
  }
}));`;

/** Replicas and clients of several checkouts, in a temporary folder. All are ended with the test. */
export class MixedCluster {
  readonly folder: string = mkdtempSync(join(tmpdir(), "destiny-upgrade-"));
  readonly #replicas = new Map<number, Program>();
  readonly #writers: Program[] = [];

  /** Runs a command of a checkout's `destiny` to its end. */
  run(checkout: string, ...args: string[]): Promise<string> {
    return run(this.folder, ...commandOf(checkout), ...args);
  }

  startReplica(id: number, checkout: string, ...options: string[]): void {
    const command = [...commandOf(checkout), "start", "--config", `cluster/replica-${id}`, ...options];
    writeFileSync(join(this.folder, STARTING), "");
    this.#replicas.set(id, new Program(this.folder, command));
  }

  async stopReplica(id: number, signal?: NodeJS.Signals): Promise<void> {
    await this.#resumeWriters();
    const replica = this.#replicas.get(id);
    this.#replicas.delete(id);
    if (replica !== undefined) await stop(replica, signal);
  }

  startStoreWriter(name: string, checkout: string): void {
    const library = pathToFileURL(join(checkout, "packages/destiny/dist/index.js")).href;
    writeFileSync(join(this.folder, `${name}.mjs`), storeWriter(library));
    this.startWriter(name, `${name}.mjs`);
  }

  /** Starts a program that prints `acknowledged KEY` for each write, and ends at a failure. */
  startWriter(name: string, file: string): void {
    this.#writers.push(new Program(this.folder, [process.execPath, file, name]));
  }

  /** Waits for a condition. Fails at once, with its output, if a process has ended by itself. */
  async waitUntil(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const ended = (): Program | undefined => [...this.#replicas.values(), ...this.#writers].find(hasEnded);
    await until(what, () => ended() !== undefined || condition(), STEP_MILLIS);
    const output = ended()?.output.slice(-3_000);
    if (output !== undefined) throw new Error(`a process ended before ${what}:\n${output}`);
  }

  async expectService(when: string): Promise<void> {
    await this.#resumeWriters();
    const wanted = this.#writers.map((writer) => ({
      writer,
      count: keysOf(writer).length + WRITES_PER_STEP,
    }));
    await this.waitUntil(`all clients are served ${when}`, () =>
      wanted.every(({ writer, count }) => keysOf(writer).length >= count),
    );
  }

  /** Returns the keys whose writes were acknowledged. */
  async stopWriters(): Promise<string[]> {
    const writers = this.#writers.splice(0);
    await Promise.all(writers.map((each) => stop(each)));
    return writers.flatMap(keysOf);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#writers, ...this.#replicas.values()].map((each) => stop(each)));
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  async #resumeWriters(): Promise<void> {
    rmSync(join(this.folder, STARTING), { force: true });
    if (this.#writers.length > 0) await pause(PAUSE_MILLIS);
  }
}

function commandOf(checkout: string): string[] {
  return [process.execPath, join(checkout, "packages/cli/dist/main.js")];
}

function keysOf({ output }: Program): string[] {
  return output.match(/(?<=^acknowledged )\S+(?=\n)/gm) ?? [];
}

function hasEnded({ child }: Program): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

async function stop(program: Program, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
  if (hasEnded(program)) return;
  program.child.kill(signal);
  await once(program.child, "exit");
}
