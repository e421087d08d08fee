import { pathToFileURL } from "node:url";
import { asError } from "@destiny/core/kernel/thrown";
import type { OrderingProtocol } from "@destiny/core/ordering/orderer";
import { OWN_MESSAGE_KINDS } from "@destiny/core/own/definition";
import { VOTE } from "@destiny/core/wire/peers/common-codecs";
import type { MessageTable } from "@destiny/core/wire/peers/message-table";
import { DecodeError } from "@destiny/core/wire/reader";
import { ORDERER_METHODS } from "@destiny/protocols/own/check-definition";

/**
 * The number of the running call into a user's protocol, or 0 between calls. The watchdog's thread reads it.
 */
export const RUNNING_CALL: Int32Array = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
let callCount = 0;

const annotatedErrors = new WeakSet<Error>();

/** The innermost frame of a stack that lies in one of the files, as `path:line`. */
export function placeIn(files: readonly string[], stack: string): string | undefined {
  for (const frame of stack.split("\n").filter((line) => /^\s+at /.test(line))) {
    const file = files.find(
      (each) => frame.includes(`${pathToFileURL(each).href}:`) || frame.includes(`${each}:`),
    );
    if (file !== undefined) return `${file}:${/:(\d+):\d+\)?$/.exec(frame)?.[1] ?? 1}`;
  }
  return undefined;
}

/**
 * Wraps a user's ordering protocol so that its errors name the place in the user's `files`, and the watchdog
 * sees its calls.
 */
export function blaming(ordering: OrderingProtocol, files: readonly string[]): OrderingProtocol {
  blameCodecs(ordering.messages, files);
  const create: OrderingProtocol["create"] = (context) => {
    const orderer = ordering.create(context);
    for (const name of ORDERER_METHODS)
      Reflect.set(orderer, name, wrapUserFunction(Reflect.get(orderer, name as string).bind(orderer), files));
    return orderer;
  };
  return { ...ordering, create: wrapUserFunction(create, files) };
}

/** Adds the place in the user's files to an error, once. The error keeps its class. */
export function blame(thrown: unknown, files: readonly string[]): Error {
  const error = asError(thrown);
  if (annotatedErrors.has(error)) return error;
  annotatedErrors.add(error);
  const { message, stack = "" } = error;
  const place = placeIn(files, stack) ?? `in the protocol of ${files[0]}`;
  const whole = `${message} (${place})`;
  Reflect.set(error, "message", whole);
  error.stack = stack.replace(message, () => whole);
  return error;
}

/**
 * Wraps the codecs of a user's messages like the protocol's methods. A peer chooses the bytes that `read`
 * gets, so any error that a user's `read` throws becomes a `DecodeError`.
 */
function blameCodecs(messages: MessageTable, files: readonly string[]): void {
  for (const [kind, entry] of Object.entries(messages)) {
    // The codec of plain votes is not wrapped, because the checker recognises votes by the identity of their
    // `read` function.
    if (entry === undefined || Number(kind) < OWN_MESSAGE_KINDS.first || entry.read === VOTE.read) continue;
    const read = wrapUserFunction(entry.read.bind(entry), files);
    Reflect.set(entry, "write", wrapUserFunction(entry.write.bind(entry), files));
    Reflect.set(entry, "read", (...args: Parameters<typeof read>) => {
      try {
        return read(...args);
      } catch (error) {
        throw error instanceof DecodeError ? error : new DecodeError(`${entry.name}: ${String(error)}`);
      }
    });
  }
}

function wrapUserFunction<Args extends unknown[], Result>(
  run: (...args: Args) => Result,
  files: readonly string[],
): (...args: Args) => Result {
  return (...args) => {
    const outer = RUNNING_CALL[0] ?? 0;
    callCount = (callCount % 0x3fff_ffff) + 1;
    if (outer === 0) RUNNING_CALL[0] = callCount;
    try {
      return run(...args);
    } catch (error) {
      throw error instanceof DecodeError ? error : blame(error, files);
    } finally {
      RUNNING_CALL[0] = outer;
    }
  };
}
