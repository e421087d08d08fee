// Reads the code of a caller. The default rules and "0.6" need the text around a lookup in a plain state.

import type * as Inspector from "node:inspector";
import type { Callee, SourcePlace } from "@destiny/core/service/values/function-guard";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { callersOf } from "../../determinism/guard/call-sites.ts";
import { withoutInsertions } from "../../instrumentation/insertions.ts";
import { inScope } from "../../program/command-scope.ts";

/** Characters on each side of a place. */
const PLACE_LENGTH = 120;
/** So many instrumented characters contain that many original ones. */
const INSTRUMENTED_LENGTH = 40 * PLACE_LENGTH;

/** The texts of the scripts that have been read, by their hashes. */
const sources = new Map<string, string>();

/** Where the caller of the running function `callee` is executing. */
export function locateCaller(callee: Callee): SourcePlace | undefined {
  const [caller] = callersOf(callee, 1) ?? [];
  const source = caller && loadedSourceOf(caller);
  if (!(caller && source)) return undefined;
  const at = caller.getPosition();
  return {
    before: withoutInsertions(source.slice(Math.max(0, at - INSTRUMENTED_LENGTH), at)).slice(-PLACE_LENGTH),
    after: withoutInsertions(source.slice(at, at + INSTRUMENTED_LENGTH)).slice(0, PLACE_LENGTH),
  };
}

/** The text of the script in which a frame lies, as it was loaded. Undefined for `eval` and built-in functions. */
export function loadedSourceOf(frame: NodeJS.CallSite): string | undefined {
  const hash = frame.isEval() ? undefined : frame.getScriptHash();
  if (!hash) return undefined;
  const source = sources.get(hash) ?? inScope("replica", () => readSource(hash));
  sources.set(hash, source);
  return source;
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
