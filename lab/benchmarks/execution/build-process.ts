import { type ChildProcess, fork } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RUNTIME_OPTIONS } from "@destiny/node/process/launch";
import type { Order, Totals } from "./child-main.ts";

/** The folders with the child's code and with the services. */
const COPIED = ["applications", "execution", "orders"];

/** A process with the state machine of one built checkout. */
export class BuildProcess {
  readonly #folder = mkdtempSync(join(tmpdir(), "destiny-execution-"));
  readonly #child: ChildProcess;
  #answer = Promise.withResolvers<Totals>();

  /** The process runs a copy of this benchmark, whose imports lead to the checkout's packages. */
  constructor(checkout: string, program: string, cacheBytes: number, nodeOptions: readonly string[]) {
    const cwd = this.#folder;
    for (const name of COPIED)
      cpSync(join(import.meta.dirname, "..", name), join(cwd, name), { recursive: true });
    symlinkSync(join(checkout, "node_modules"), join(cwd, "node_modules"));
    writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
    this.#child = fork(join(cwd, "execution/child-main.ts"), [join(cwd, program), `${cacheBytes}`], {
      cwd,
      execArgv: [...RUNTIME_OPTIONS, ...nodeOptions],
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
