import { fstatSync, writeFileSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { Failure } from "./failure.ts";
import { interrupt } from "./interruption.ts";
import { invocation } from "./invocation.ts";

/** The reader has closed this program's output. The command ends without an error message. */
export class OutputClosed extends Failure {}

/**
 * Watches the standard streams for errors. A command that runs until Ctrl-C then stops and cleans up as after
 * Ctrl-C. Any other command runs to its end. Call this once, before anything is written.
 *
 * The returned function waits for the last output, and gives the failure if some output was lost. A reader that
 * closes the output early, as `head` does, has all that it wants.
 */
export function watchOutput(): () => Promise<Failure | undefined> {
  const { stdout, stderr } = invocation();
  if (stdout === process.stdout) completeWrites(process.stdout);
  let failure: Failure | undefined;
  for (const stream of [stdout, stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EPIPE") return interrupt(new OutputClosed("nobody reads"));
      failure ??= new Failure(`the output is incomplete: ${error.message}`);
      interrupt(failure);
    });
  }
  return async () => {
    if (stdout.writableLength > 0) await new Promise((written) => stdout.write("", written));
    // A stream reports an error in a later tick.
    await setImmediate();
    return failure;
  };
}

/** Node's stream for a file ignores that a full disk has taken only a part of a write. */
function completeWrites(stream: typeof process.stdout): void {
  if (stream.fd === undefined || !fstatSync(stream.fd).isFile()) return;
  stream._write = (bytes: Uint8Array, _encoding, done) => {
    try {
      writeFileSync(stream.fd, bytes);
    } catch (error) {
      return done(error as Error);
    }
    done();
  };
}
