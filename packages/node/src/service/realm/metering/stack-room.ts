import { setFlagsFromString } from "node:v8";
import { isMainThread } from "node:worker_threads";
import { loadAddon } from "@destiny/crypto/native-addon";
import type { HostLog } from "../../../observability/host-log.ts";

/** V8's default is 984 KiB, and systems give a process 8 MiB. */
const STACK_KIB = 7_500;
/** As many arguments as nearly fill such a stack. */
const PROBED_ARGUMENTS = 850_000;

let isWide: boolean | undefined;

/**
 * Gives V8 a stack with room for the counted depth, and returns whether V8 has that stack. Node's option would
 * also apply below feature level 7, where a replay must overflow the stack as the first execution did.
 */
export function widenStack(): boolean {
  isWide ??= hasRoom() || widenByAddon();
  return isWide;
}

/** Tells the operator if {@link widenStack} fails. */
export function warnOfSmallStack(log: HostLog): void {
  if (widenStack()) return;
  const advice = `build the native code, or start Node with --stack-size=${STACK_KIB}; both need ulimit -s 8192`;
  log("warn", `the stack is small, so a deep recursion may fail at this replica alone: ${advice}`, {});
}

function widenByAddon(): boolean {
  const addon = loadAddon<{ setStackSize?(kib: number): boolean }>();
  if (!isMainThread || addon instanceof Error || addon.setStackSize?.(STACK_KIB) !== true) return false;
  // V8 reads the option to tell this stack from those of WebAssembly.
  setFlagsFromString(`--stack-size=${STACK_KIB}`);
  return true;
}

function hasRoom(): boolean {
  try {
    return Reflect.apply(() => true, undefined, new Array(PROBED_ARGUMENTS));
  } catch {
    return false;
  }
}
