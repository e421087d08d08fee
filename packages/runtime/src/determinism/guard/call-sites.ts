// Finds out which code has called a guarded function.
import type { Callee } from "@destiny/core/service/values/function-guard";

type Files = Pick<RegExp, "test">;

/**
 * For the paths and URLs of a realm's modules: whether the module is in no package. The path cannot tell, because a
 * package may be installed at one replica and linked at another.
 */
export const IS_OWN_MODULE: Map<string, boolean> = new Map();
/** A file of the program that is in no package. */
export const OWN_FILE: Files = {
  test: (file) => IS_OWN_MODULE.get(file) ?? /^(?!node:|.*[\\/]node_modules[\\/])./.test(file),
};

/**
 * Whether the caller of the running function `callee` is in one of these files, or is formatting a stack.
 * Callers in the `skipped` files do not count.
 */
export function isCalledFrom(files: Files, callee: Callee, skipped?: RegExp): boolean {
  // Built-in functions such as `Object.hasOwn` have frames without a file.
  const names = callersOf(callee, skipped ? 8 : 3)?.map((frame) => frame.getFileName());
  return names === undefined || files.test(names.find((file) => file && !skipped?.test(file)) ?? "");
}

/** The frames below the running function `callee`. Undefined while a stack is being formatted. */
function callersOf(callee: Callee, count: number): NodeJS.CallSite[] | undefined {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const hadFormatter = Object.hasOwn(Error, "prepareStackTrace");
  const trace: { stack?: NodeJS.CallSite[] | string } = {};
  try {
    Error.prepareStackTrace = (_, frames) => frames;
    Error.stackTraceLimit = count;
    Error.captureStackTrace(trace, callee);
    // V8 does not call a formatter inside another one, such as a test runner's, which reads source maps.
    return typeof trace.stack === "string" ? undefined : (trace.stack ?? []);
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
    if (!hadFormatter) Reflect.deleteProperty(Error, "prepareStackTrace");
  }
}
