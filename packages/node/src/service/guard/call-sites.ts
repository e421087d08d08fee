// Finds out which code has called a guarded function.
import type * as Inspector from "node:inspector";
import type { Callee, SourcePlace } from "@destiny/core/service/function-guard";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { inScope } from "../built-ins/command-scope.ts";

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
/** Characters on each side of a place. */
const PLACE_LENGTH = 120;

/** The texts of the scripts that have looked up an inherited member, by their hashes. */
const sources = new Map<string, string>();

/**
 * Whether the caller of the running function `callee` is in one of these files, or is formatting a stack.
 * Callers in the `skipped` files do not count.
 */
export function isCalledFrom(files: Files, callee: Callee, skipped?: RegExp): boolean {
  // Built-in functions such as `Object.hasOwn` have frames without a file.
  const names = callersOf(callee, skipped ? 8 : 3)?.map((frame) => frame.getFileName());
  return names === undefined || files.test(names.find((file) => file && !skipped?.test(file)) ?? "");
}

/** Where the caller of the running function `callee` is executing. */
export function locateCaller(callee: Callee): SourcePlace | undefined {
  const [caller] = callersOf(callee, 1) ?? [];
  const hash = caller?.isEval() === false ? caller.getScriptHash() : undefined;
  if (!(caller && hash)) return undefined;
  const source = sources.get(hash) ?? inScope("replica", () => readSource(hash));
  sources.set(hash, source);
  const at = caller.getPosition();
  return {
    before: source.slice(Math.max(0, at - PLACE_LENGTH), at),
    after: source.slice(at, at + PLACE_LENGTH),
  };
}

/** Asks V8, through a session that opens no port. The script's file may have been compiled, or replaced since. */
function readSource(hash: string): string {
  let source: string | undefined;
  let session: Inspector.Session | undefined;
  let scriptId = "";
  try {
    session = new (process.getBuiltinModule("node:inspector").Session)();
    session.connect();
    session.on("Debugger.scriptParsed", ({ params }) => {
      if (params.hash === hash) scriptId = params.scriptId;
    });
    session.post("Debugger.enable");
    session.post("Debugger.getScriptSource", { scriptId }, (_, answer) => {
      source = answer?.scriptSource;
    });
  } catch (error) {
    if (error instanceof RangeError) throw error;
  } finally {
    session?.disconnect();
  }
  if (source !== undefined) return source;
  // Any other error would become the outcome of a command at this replica alone.
  throw new DamagedStateError(
    "the service's code cannot be read: run a Node that has and permits node:inspector",
  );
}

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
