import type { ReplicaId } from "@destiny/core/kernel/ids";
import { invocation } from "./invocation.ts";
import { note } from "./print.ts";

/**
 * Shows the progress of long work on standard error: one changing line on a terminal, elsewhere a line for
 * each stage.
 */
export class Progress {
  readonly #live: boolean;
  #shown = "";

  constructor(live: boolean = invocation().stderr.isTTY === true) {
    this.#live = live;
  }

  stage(text: string): void {
    if (this.#live) this.#show(text);
    else invocation().stderr.write(`${text}\n`);
  }

  /** Shows the progress within a stage, only on a terminal. */
  update(text: string): void {
    if (this.#live) this.#show(text);
  }

  /** Prints a line that later progress does not overwrite. */
  line(text: string): void {
    this.clear();
    note(text);
  }

  /** Reports that a replica has not started after `seconds`. */
  readonly slow = (replica: ReplicaId, seconds: number): void =>
    this.line(`replica ${replica} has not started after ${seconds} s: waiting for it`);

  /** Erases the changing line. */
  clear(): void {
    if (this.#live && this.#shown !== "") invocation().stderr.write("\r\u001b[K");
    this.#shown = "";
  }

  #show(text: string): void {
    const line = text.slice(0, (invocation().stderr.columns || 80) - 1);
    if (line === this.#shown) return;
    invocation().stderr.write(`\r\u001b[K${line}`);
    this.#shown = line;
  }
}
