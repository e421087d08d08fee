import type { TransferOptions } from "destiny";
import { Failure } from "../output/failure.ts";
import { interruption } from "../output/interruption.ts";
import { invocation } from "../output/invocation.ts";
import { inMegabytes } from "../output/print.ts";

const CLEAR_LINE = "\r\u001b[K";

/** Turns the system's error in saving a file into the command's failure. */
export function unlessUnwritable(file: string, saved: Promise<void>): Promise<void> {
  return saved.catch((error: NodeJS.ErrnoException) => {
    throw error.syscall === undefined ? error : new Failure(`cannot write ${file}: ${error.message}`);
  });
}

/** Runs a transfer that Ctrl-C gives up. A terminal shows its progress on standard error. */
export async function withProgress<T>(transfer: (options: TransferOptions) => Promise<T>): Promise<T> {
  const { stderr } = invocation();
  const show = (text: string): void => void (Object(stderr).isTTY && stderr.write(CLEAR_LINE + text));
  try {
    return await transfer({
      signal: interruption(),
      onProgress: ({ bytes, total }) => show(`${inMegabytes(bytes)} of ${inMegabytes(total)}`),
    });
  } finally {
    show("");
  }
}
