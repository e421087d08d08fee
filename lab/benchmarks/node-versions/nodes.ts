// One child process for each version of Node. All get the same requests in the same order, as replicas do.
import { type ChildProcess, fork } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Requests } from "./child-main.ts";

const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

/** A case has ended a process. */
export class Crash extends Error {}

function answerOf(child: ChildProcess, request: unknown[]): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const onExit = (status: number | null, signal: string | null): void =>
      reject(new Crash(`${child.spawnfile} has ended with ${status ?? signal}`));
    child.once("exit", onExit);
    child.once("message", ({ answer, failure }: { answer: unknown; failure?: string }) => {
      child.off("exit", onExit);
      if (failure === undefined) resolve(answer);
      else reject(new Error(`${child.spawnfile}: ${failure}`));
    });
    child.send(request);
  });
}

/** The compared versions of Node. */
export class Nodes {
  readonly #children: readonly ChildProcess[];

  constructor(programs: readonly string[], checkout: string) {
    const execArgv = ["--no-warnings", "--import", pathOf("../../../tools/typescript-sources.mjs")];
    // Cases print.
    const stdio = ["ignore", "ignore", "ignore", "ipc"] as const;
    this.#children = programs.map((execPath) =>
      fork(pathOf("child-main.ts"), [checkout], { execPath, execArgv, stdio: [...stdio] }),
    );
  }

  /** The answer of each version. */
  ask<Name extends keyof Requests>(
    name: Name,
    ...args: Parameters<Requests[Name]>
  ): Promise<ReturnType<Requests[Name]>[]> {
    return Promise.all(this.#children.map((child) => answerOf(child, [name, ...args]))) as never;
  }

  stop(): void {
    for (const child of this.#children) child.removeAllListeners().kill();
  }
}
