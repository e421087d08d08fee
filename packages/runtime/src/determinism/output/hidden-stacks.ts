// The frames of a stack show the machine's paths and the version of Node. The log gets them, and a service does not.

/** Of a longer name and message, a stack shows only the beginning of the first line. */
const HEAD_LENGTH_MAX = 8_192;

const frames = new WeakMap<object, readonly object[]>();

/** For the errors that a service gets in place of Node's own: what Node has thrown. */
export const HIDDEN_CAUSES: WeakMap<object, unknown> = new WeakMap();

/** For `Error.prepareStackTrace`: gives only the error's name and message. */
export function hideFrames(error: object, sites: readonly object[]): string {
  frames.set(error, sites);
  const type =
    [TypeError, RangeError, SyntaxError, ReferenceError].find((each) => error instanceof each) ?? Error;
  const name = textAt(error, "name") ?? type.name;
  const message = textAt(error, "message") ?? "";
  // Unlike `join`, this does not copy a long message.
  return name === "" || message === "" ? name + message : `${name}: ${message}`;
}

/** Runs no getter, because V8 decides when a stack is formatted. */
function textAt(error: object, key: string): string | undefined {
  const value: unknown = Object.getOwnPropertyDescriptor(error, key)?.value;
  return typeof value === "string" ? value : undefined;
}

/** An error's stack, with the frames that {@link hideFrames} has left out. */
export function wholeStackOf(error: Error): string {
  const stack = String(error.stack);
  const isCut = stack.length > HEAD_LENGTH_MAX && frames.has(error);
  const [head] = isCut ? stack.slice(0, HEAD_LENGTH_MAX).split("\n", 1) : [stack];
  return [head, ...(frames.get(error) ?? [])].join("\n    at ");
}

/** Gives the copy of an error the same hidden frames. The error's stack must have been read. */
export function copyFrames(error: object, copy: object): void {
  const sites = frames.get(error);
  if (sites !== undefined) frames.set(copy, sites);
}

/**
 * A service may catch an error of the replica and read its stack. Returns the function that ends the hiding, and undoes
 * what the service has set through that error's class.
 */
export function beginHidingFrames(): () => void {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.prepareStackTrace = hideFrames;
  return () => {
    Error.prepareStackTrace = prepareStackTrace;
    Error.stackTraceLimit = stackTraceLimit;
  };
}

/** Gives a thrown error its frames back, for the test that has made the call. */
export function revealFrames(error: unknown): unknown {
  if (error instanceof Error && Reflect.set(error, "stack", wholeStackOf(error))) frames.delete(error);
  return error;
}
