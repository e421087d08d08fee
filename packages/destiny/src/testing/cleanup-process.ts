import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { ReplicaProcess } from "@destiny/operator/local/replica-process";
import { spawnNode } from "@destiny/system/process/start-node";

/** This project's tests import this module as TypeScript, which a child process cannot run. */
const CLEANUP = new URL("../../dist/testing/cleanup-main.js", import.meta.url);

/** A process that kills a test cluster's replicas and deletes its folder if this process dies. */
export class CleanupProcess {
  readonly #cleanup: ChildProcess;
  readonly #cleanupEnded: Promise<unknown>;
  readonly #replicas = new Set<number>();

  constructor(folder: string) {
    // The child leads a process group of its own, so that it outlives a signal to the test runner's group.
    this.#cleanup = spawnNode([fileURLToPath(CLEANUP), folder], {
      stdio: ["pipe", "ignore", "ignore"],
      detached: true,
      env: { ...process.env, NODE_OPTIONS: "" },
    });
    this.#cleanup.stdin?.on("error", () => undefined);
    this.#cleanupEnded = once(this.#cleanup, "close").catch(() => undefined);
  }

  /** Notes a replica that must not outlive this process. */
  watch({ pid, exited }: ReplicaProcess): void {
    if (pid === 0) return;
    const tell = (): void => void this.#cleanup.stdin?.write(`${JSON.stringify([...this.#replicas])}\n`);
    this.#replicas.add(pid);
    tell();
    void exited.then(() => {
      this.#replicas.delete(pid);
      tell();
    });
  }

  /** Kills the replicas that still run, and deletes the folder. */
  async finish(): Promise<void> {
    this.#cleanup.stdin?.end();
    await this.#cleanupEnded;
  }
}
