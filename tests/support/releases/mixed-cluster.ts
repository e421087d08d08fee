import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { Program } from "../shell.ts";
import { pause, until } from "../until.ts";
import { CURRENT } from "./released-builds.ts";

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

/** The source of a program that can import the built modules of a checkout. */
function programOf(checkout: string, body: string): string {
  const packages = pathToFileURL(join(checkout, "packages")).href;
  return `import { createRequire } from "node:module";
const load = (name, path) => import(createRequire(\`${packages}/\${name}/\`).resolve(\`@destiny/\${name}/\${path}\`));
${body}`;
}

/** Makes a cluster. The arguments are the protocol and the number of replicas. */
export const INIT = `
const { initCluster } = await load("node", "configuration/init-cluster");
const [protocol, replicas] = process.argv.slice(2);
await initCluster({ protocol, replicas: Number(replicas), directory: "cluster", parameters: { checkpointPeriod: 16 } }, () => {});`;

/** Writes keys, reads each back, and prints it. Ends at the first failure. The second argument has options for `connect`. */
const WRITER = `
const { readFileSync } = await import("node:fs");
const { connect } = await load("client", "client");
const { parseClusterDescription } = await load("client", "cluster-description");
const { KeyValueClient } = await load("client", "key-value-client");
const cluster = parseClusterDescription(JSON.parse(readFileSync("cluster/client.json", "utf8")));
const store = new KeyValueClient(await connect({ cluster, deadlineMillis: ${STEP_MILLIS}, ...JSON.parse(process.argv[3]) }));
let next = 0;
await Promise.all(Array.from({ length: 4 }, async () => {
  for (;;) {
    const key = process.argv[2] + "-" + next++;
    await store.put(key, key);
    const { value } = await store.get(key);
    if (new TextDecoder().decode(value) !== key) throw new Error(key + " was acknowledged and is lost");
    console.log("acknowledged " + key);
    ${PAUSE}
  }
}));`;

/** Like {@link WRITER}, with the package `destiny` at this URL. A put that executed twice would give its key a second version. */
const libraryWriter = (url: string): string => `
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
  /** The options of Node for the replicas that start from now on. */
  readonly nodeOptions: string[] = [];
  /** The program of Node for the replicas of releases. */
  releasedNode: string = process.execPath;
  /** The same for the replicas of this checkout. */
  currentNode: string = process.execPath;
  readonly #replicas = new Map<number, Program>();
  readonly #writers: Program[] = [];

  /** Writes a program for a checkout into the folder. Returns the command that runs it. */
  script(name: string, checkout: string, body: string): string[] {
    writeFileSync(join(this.folder, `${name}.mjs`), programOf(checkout, body));
    return [process.execPath, `${name}.mjs`];
  }

  startReplica(id: number, checkout: string, ...options: string[]): void {
    const main = join(checkout, "packages/cli/dist/main.js");
    const node = [checkout === CURRENT ? this.currentNode : this.releasedNode, ...this.nodeOptions];
    const command = [...node, main, "start", "--config", `cluster/replica-${id}`, ...options];
    writeFileSync(join(this.folder, STARTING), "");
    this.#replicas.set(id, new Program(this.folder, command));
  }

  async stopReplica(id: number, signal?: NodeJS.Signals): Promise<void> {
    await this.#resumeWriters();
    const replica = this.#replicas.get(id);
    this.#replicas.delete(id);
    if (replica !== undefined) await stop(replica, signal);
  }

  startWriter(name: string, checkout: string, options: object = {}): void {
    const command = [...this.script(name, checkout, WRITER), name, JSON.stringify(options)];
    this.#writers.push(new Program(this.folder, command));
  }

  /** Starts a writer that needs version 0.3.0 and feature level 3, or later ones. */
  startLibraryWriter(name: string, checkout: string): void {
    const body = libraryWriter(pathToFileURL(join(checkout, "packages/destiny/dist/index.js")).href);
    this.#writers.push(new Program(this.folder, [...this.script(name, checkout, body), name]));
  }

  /** Starts a program that prints `acknowledged KEY` for each write, and ends at a failure. */
  startOwnWriter(name: string, file: string): void {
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
