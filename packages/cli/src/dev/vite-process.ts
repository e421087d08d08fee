import { once } from "node:events";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { forkNode } from "@destiny/system/process/start-node";
import { Failure, UsageError } from "../output/failure.ts";
import type { DevOffer } from "./dev-routes.ts";

/** A project's Vite server. It has a process of its own, because Vite changes `process.env` and handles signals. */
export interface ViteProcess {
  readonly url: string;
  readonly ended: AbortSignal;
  /** Lets the routes below `/@destiny` answer. Requests wait until then. */
  offer(answer: DevOffer): void;
  stop(): Promise<void>;
}

/** Starts the Vite of the project in the working directory, and resolves when it listens. */
export async function startVite(port: number | undefined, signal: AbortSignal): Promise<ViteProcess> {
  const args = [findPackage("vite"), String(port ?? "")];
  const child = forkNode(new URL("../../dist/dev/vite-main.js", import.meta.url), args, {
    stdio: ["ignore", 1, 2, "ipc"],
    execArgv: [],
  });
  const ending = new AbortController();
  const exited = once(child, "exit").then(() => ending.abort(new Failure("Vite has stopped")));
  const stop = (): Promise<void> => {
    if (child.connected) child.disconnect();
    return exited;
  };
  const either = AbortSignal.any([signal, ending.signal]);
  const [url] = await once(child, "message", { signal: either }).catch(async () => {
    await stop();
    throw either.reason;
  });
  return { url, ended: ending.signal, offer: (answer) => void child.send(answer, () => undefined), stop };
}

function findPackage(name: string): string {
  try {
    return createRequire(resolve("package.json")).resolve(name);
  } catch {
    throw new UsageError(
      `${name} is not installed in ${process.cwd()}: run npm install in a project of destiny create, or use destiny up --watch for a service without a page`,
    );
  }
}
