import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Bridge } from "../bridge/bridge.ts";
import type { ClusterMachines } from "../local/cluster-machines.ts";
import { lastLineOf } from "../local/last-line.ts";
import { LOG_FILE } from "../local/replica-process.ts";
import { memberFolders } from "./members.ts";

const READY = '{"event":"ready"';

/** The replicas of a cluster's folder, as processes of the bridge. */
export class BridgeCluster implements AsyncDisposable {
  /** Aborts when a member ends by itself, with the cause, and when the caller's signal does. */
  readonly signal: AbortSignal;
  readonly #bridge: Bridge;
  readonly #program: string | undefined;
  readonly #lost = new AbortController();
  readonly #running = new Map<ChildProcess, Promise<unknown>>();
  #isStopping = false;

  constructor(bridge: Bridge, program: string | undefined, signal: AbortSignal) {
    this.#bridge = bridge;
    this.#program = program;
    this.signal = AbortSignal.any([signal, this.#lost.signal]);
  }

  /** Resolves when all members listen. */
  async start(machines: ClusterMachines): Promise<void> {
    // A former member may be the only machine that has the state. One that is not needed ends at once.
    for (const { folder } of machines.leavers()) this.#spawn(folder).stdout?.resume();
    await Promise.all(memberFolders(machines).map((folder) => this.#startMember(folder)));
    this.signal.throwIfAborted();
  }

  /** Stops all replicas, and waits until they have ended. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopping = true;
    for (const child of this.#running.keys()) child.kill("SIGTERM");
    await Promise.allSettled(this.#running.values());
  }

  /** Resolves when the member listens, has ended, or is no longer waited for. */
  async #startMember(folder: string): Promise<void> {
    const child = this.#spawn(folder);
    const { promise, resolve } = Promise.withResolvers<void>();
    createInterface({ input: child.stdout as Readable }).on(
      "line",
      (line) => line.includes(READY) && resolve(),
    );
    this.signal.addEventListener("abort", () => resolve());
    child.once("close", (status) => {
      if (this.#isStopping) return;
      const log = join(folder, LOG_FILE);
      const message = `the bridge's replica of ${folder} has ended: ${lastLineOf(log)} (log: ${log})`;
      this.#lost.abort(status === 2 ? new ConfigurationError(message) : new Error(message));
    });
    await promise;
  }

  #spawn(folder: string): ChildProcess {
    this.signal.throwIfAborted();
    const log = openSync(join(folder, LOG_FILE), "a", 0o600);
    try {
      const program = this.#program === undefined ? [] : ["--program", this.#program];
      const child = this.#bridge.start(["start", "--config", folder, ...program], ["pipe", log]);
      this.#running.set(child, once(child, "close"));
      return child;
    } finally {
      closeSync(log);
    }
  }
}
