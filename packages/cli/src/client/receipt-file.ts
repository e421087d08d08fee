import { accessSync, constants, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Call } from "destiny";
import { hasCode } from "../cluster/use-connection.ts";
import { Failure, UsageError } from "../output/failure.ts";
import { writeJson } from "../output/user-text.ts";

/** The file into which `--receipt` writes. */
export class ReceiptFile {
  readonly #path: string;

  /** Throws before the call is made if the file cannot be written, since no receipt can be had afterwards. */
  constructor(path: string) {
    this.#path = path;
    let isFolder: boolean;
    try {
      const found = statSync(path, { throwIfNoEntry: false });
      accessSync(found === undefined ? dirname(path) : path, constants.W_OK);
      isFolder = found?.isDirectory() === true;
    } catch (error) {
      throw new UsageError(`${path} cannot be written (${codeOf(error)}): name another file for the receipt`);
    }
    if (isFolder) throw new UsageError(`${path} is a folder: name a file for the receipt`);
  }

  /**
   * Awaits a call that has not been sent yet, and writes its receipt unless the service does not know the
   * call.
   */
  async keep<T>(call: Call<T>): Promise<T> {
    const receipt = await call.withReceipt();
    const isKnown = await call.then(
      () => true,
      (error: unknown) => !hasCode(error, "UNKNOWN_OPERATION"),
    );
    try {
      if (isKnown) writeFileSync(this.#path, `${JSON.stringify(receipt, undefined, 2)}\n`);
    } catch (error) {
      await writeJson(receipt, 2);
      throw new Failure(
        `the call has executed, but ${this.#path} cannot be written (${codeOf(error)}): the receipt is printed`,
      );
    }
    return call;
  }
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}
