// Gives counted code the same stack on every machine (docs/design.md#metering).
import { types } from "node:util";
import { setFlagsFromString } from "node:v8";
import { isMainThread } from "node:worker_threads";
import { loadAddon } from "@destiny/crypto/native-addon";
import { loadFfi, setStackByFfi, systemStackLimits } from "./stack-limit.ts";

/** V8's default is 984 KiB, and systems give a process 8 MiB. */
const STACK_KIB = 7_500;
/** With room for native code, and for the arguments and variables of a process. */
const SYSTEM_KIB = STACK_KIB + 384;
/** As many arguments as nearly fill such a stack. */
const PROBED_ARGUMENTS = 850_000;

let isWide: boolean | undefined;
let canBeWide: boolean | undefined;

/** Gives V8 a stack with room for the counted depth, and returns whether V8 has that stack. */
export function widenStack(): boolean {
  isWide ??= hasRoom() || (isMainThread && setStackSize());
  return isWide;
}

/** Why {@link widenStack} fails or would fail, and what helps; null if it succeeds. Leaves the stack as it is. */
export function whyStackIsSmall(): string | null {
  const isAllowed = (): boolean => isMainThread && systemStackLimits().hard >= SYSTEM_KIB;
  const hasSetter = (): boolean => addonSetter() !== undefined || loadFfi() !== undefined;
  canBeWide ??= isWide ?? ((isAllowed() && hasSetter()) || hasRoom());
  if (isWide ?? canBeWide) return null;
  if (!isMainThread) return "this is a worker thread: give the worker resourceLimits.stackSizeMb: 8";
  if (isAllowed() && !hasSetter())
    return `neither the native addon nor node:ffi loads: use node --stack-size=${STACK_KIB}`;
  return "the system limits its size: set ulimit -s 8192, or LimitSTACK=8M under systemd";
}

/** Whether this is V8's error for the end of the stack. It may come from any realm. */
export function isOverflow(thrown: unknown): boolean {
  return types.isNativeError(thrown) && thrown.message === "Maximum call stack size exceeded";
}

function addonSetter(): ((kib: number) => boolean) | undefined {
  const addon = loadAddon<{ setStackSize?(kib: number): boolean }>();
  return addon instanceof Error ? undefined : addon.setStackSize;
}

function setStackSize(): boolean {
  // The addon comes first, because `node:ffi` is experimental.
  if (addonSetter()?.(STACK_KIB) !== true && !setStackByFfi(STACK_KIB, SYSTEM_KIB)) return false;
  // V8 reads the option to tell this stack from those of WebAssembly.
  setFlagsFromString(`--stack-size=${STACK_KIB}`);
  return true;
}

function hasRoom(): boolean {
  // If Node's option promises more than the system gives, the probe would crash the process.
  if (isMainThread && systemStackLimits().soft < SYSTEM_KIB) return false;
  try {
    return Reflect.apply(() => true, undefined, new Array(PROBED_ARGUMENTS));
  } catch {
    return false;
  }
}
