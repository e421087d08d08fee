import { type ChildProcess, type IOType, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readJson } from "@destiny/system/files/read-json";
import { withoutPreloads } from "@destiny/system/process/start-node";
import { installPacked } from "./install.ts";
import { type BridgeRelease, bridgesFrom, packedNameOf } from "./releases.ts";

/** Where the packages of a release lie: in a project that has installed it, in the installed package, or in a checkout. */
const PACKAGES_FOLDERS = ["node_modules/destiny/lib", "packages", "lib"];
const ENTRY = "cli/dist/main.js";
/** Tests import this module as TypeScript, which the bridge cannot run. */
const PRELOAD = new URL("../../dist/bridge/preload.js", import.meta.url);

/** Which bridge runs, and how. */
export interface BridgeChoice {
  /** The packed file, or a folder in which the bridge is installed or built. */
  readonly bridge: string;
  /** The program of the Node that runs the bridge; this process's if absent. */
  readonly node?: string | undefined;
  readonly log: (line: string) => void;
}

/** How a command of a bridge has ended. */
export interface BridgeResult {
  /** Null if a signal has ended the command. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the commands of an earlier release, in which the imports of a user's program lead to that release. */
export class Bridge {
  readonly release: BridgeRelease;
  readonly node: string;
  readonly #packages: string;

  constructor(release: BridgeRelease, packages: string, node: string = process.execPath) {
    this.release = release;
    this.node = node;
    this.#packages = packages;
  }

  /** The words with which a user runs a command of the bridge, in place of `destiny`. */
  get words(): string[] {
    return ["env", `DESTINY_BRIDGE_PACKAGES=${this.#packages}`, this.node, ...this.#nodeArguments];
  }

  get #nodeArguments(): string[] {
    return ["--import", PRELOAD.href, join(this.#packages, ENTRY)];
  }

  /**
   * Starts a command. Its process ends with this one, also if this one is killed, and gets no Ctrl-C of the terminal.
   * `signal` asks the command to stop. `outputs` are its standard output and its standard error.
   */
  start(
    args: readonly string[],
    outputs: readonly [IOType | number, IOType | number],
    signal?: AbortSignal,
    cwd?: string,
  ): ChildProcess {
    signal?.throwIfAborted();
    // These variables would name another cluster than the arguments do.
    const { DESTINY_CONNECT: _c, DESTINY_DIR: _d, ...env } = process.env;
    const child = spawn(this.node, [...this.#nodeArguments, ...args], {
      ...withoutPreloads({
        env: { ...env, DESTINY_BRIDGE_PACKAGES: this.#packages, DESTINY_BRIDGE_TIED: "" },
      }),
      stdio: ["pipe", ...outputs],
      detached: true,
      cwd,
    });
    const stop = (): void => void child.kill("SIGTERM");
    signal?.addEventListener("abort", stop);
    return child.once("close", () => signal?.removeEventListener("abort", stop));
  }

  /** Runs a command to its end. Rejects with the reason of `signal` if that has stopped the command. */
  async run(args: readonly string[], signal?: AbortSignal): Promise<BridgeResult> {
    const child = this.start(args, ["pipe", "pipe"], signal);
    const [[status], stdout, stderr] = await Promise.all([
      once(child, "close"),
      text(child.stdout as Readable),
      text(child.stderr as Readable),
    ]);
    signal?.throwIfAborted();
    return { status, stdout, stderr };
  }
}

/** Finds or installs a bridge, and checks that it runs. Throws {@link ConfigurationError}. */
export async function openBridge({ bridge: path, node, log }: BridgeChoice): Promise<Bridge> {
  const known = bridgesFrom(0);
  const advice = `give ${known.map(packedNameOf).join(" or ")}, which npm run bridge packs in a clone of Destiny`;
  if (!existsSync(path)) throw new ConfigurationError(`the bridge ${path} does not exist: ${advice}`);
  const top = statSync(path).isDirectory() ? path : await installPacked(path, log);
  const packages = PACKAGES_FOLDERS.map((each) => join(top, each)).find((each) =>
    existsSync(join(each, ENTRY)),
  );
  if (packages === undefined)
    throw new ConfigurationError(`${path} has no installed or built release of Destiny: ${advice}`);
  const { version } = readJson(join(packages, "cli/package.json"), advice) as { version?: string };
  const release = known.find((each) => each.version === version);
  if (release === undefined)
    throw new ConfigurationError(`${path} has Destiny ${version}, which is no bridge: ${advice}`);
  const bridge = new Bridge(release, realpathSync(packages), node);
  await checkRuns(bridge);
  return bridge;
}

async function checkRuns(bridge: Bridge): Promise<void> {
  const { status, stdout, stderr } = await bridge
    .run(["--version"])
    .catch((error: Error) => ({ status: null, stdout: "", stderr: error.message }));
  const { version, node } = bridge.release;
  if (status === 0 && stdout.trim() === version) return;
  const cause = /^\w*Error\b.*/m.exec(stderr)?.[0] ?? (stderr.trim() || "it does not print its version");
  throw new ConfigurationError(
    `the bridge does not run with ${bridge.node} (${cause}): give --bridge-node the program of Node ${node}, with which the bridge was tested`,
  );
}
