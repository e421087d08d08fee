import { type ChildProcess, fork } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { RUNTIME_OPTIONS } from "@destiny/node/process/launch";
import { projectOf } from "../cluster/against.ts";
import type { Order, Totals } from "./child-main.ts";

/** The folders with the child's code and with the services. */
const COPIED = ["applications", "execution", "orders"];

/** A process with the state machine of one built checkout. */
export class BuildProcess {
  readonly #folder: string;
  readonly #child: ChildProcess;
  #answer = Promise.withResolvers<Totals>();

  /** Without a program, the service is the key-value store. */
  constructor(
    checkout: string,
    program: string | undefined,
    cacheBytes: number,
    nodeOptions: readonly string[],
  ) {
    const cwd = projectOf(checkout, COPIED);
    this.#folder = cwd;
    const args = [`${cacheBytes}`, ...(program === undefined ? [] : [join(cwd, program)])];
    this.#child = fork(join(cwd, "execution/child-main.ts"), args, {
      cwd,
      execArgv: ["--conditions=source", ...RUNTIME_OPTIONS, ...nodeOptions],
      serialization: "advanced",
    });
    this.#child.on("message", (totals: Totals) => this.#answer.resolve(totals));
    this.#child.on("exit", () =>
      this.#answer.reject(new Error(`the state machine of ${checkout} has ended`)),
    );
    process.on("exit", this.stop);
  }

  ask(order: Order): Promise<Totals> {
    this.#answer = Promise.withResolvers();
    this.#child.send(order);
    return this.#answer.promise;
  }

  readonly stop = (): void => {
    process.off("exit", this.stop);
    this.#child.kill("SIGKILL");
    rmSync(this.#folder, { recursive: true, force: true });
  };
}
