// Does what native/stack-size.c of the package crypto does, on a machine where that addon is not compiled.

import type * as Ffi from "node:ffi";
import { readFileSync } from "node:fs";

const RLIMIT_STACK = 3;
const GET_ISOLATE = "_ZN2v87Isolate10GetCurrentEv";
const SET_STACK_LIMIT = "_ZN2v87Isolate13SetStackLimitEm";

/** `node:ffi`, unless this Node lacks it. A user cannot act on its warning that it is experimental. */
export function loadFfi(): typeof Ffi | undefined {
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return process.getBuiltinModule("node:ffi");
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** The limits of `ulimit -s` in KiB. They are infinite if the system does not show them, as macOS does not. */
export function systemStackLimits(): { readonly soft: number; readonly hard: number } {
  const [, soft, hard] = /^Max stack size +(\w+) +(\w+)/m.exec(ownProcessFile("limits")) ?? [];
  const kibOf = (bytes?: string): number => Number(bytes) / 1024 || Number.POSITIVE_INFINITY;
  return { soft: kibOf(soft), hard: kibOf(hard) };
}

/** Gives V8 so much of the main thread's stack, if that stack can have `systemKib`. Returns whether it has. */
export function setStackByFfi(kib: number, systemKib: number): boolean {
  const ffi = loadFfi();
  if (ffi === undefined || !["linux", "darwin"].includes(process.platform)) return false;
  const top = process.platform === "darwin" ? topUnderMacOs(ffi, systemKib) : topUnderLinux(ffi, systemKib);
  if (top === undefined) return false;
  const { functions: v8 } = ffi.dlopen(null, {
    [GET_ISOLATE]: { return: "pointer" },
    [SET_STACK_LIMIT]: { arguments: ["pointer", "pointer"] },
  });
  v8[SET_STACK_LIMIT](v8[GET_ISOLATE](), top - BigInt(kib * 1024));
  return true;
}

function topUnderMacOs(ffi: typeof Ffi, systemKib: number): bigint | undefined {
  const { functions } = ffi.dlopen(null, {
    pthread_self: { return: "pointer" },
    pthread_get_stacksize_np: { arguments: ["pointer"], return: "uint64" },
    pthread_get_stackaddr_np: { arguments: ["pointer"], return: "pointer" },
  });
  const thread = functions.pthread_self();
  if (functions.pthread_get_stacksize_np(thread) < systemKib * 1024) return undefined;
  return functions.pthread_get_stackaddr_np(thread);
}

/** Linux lets a stack grow up to the present soft limit, which a process may raise up to the hard one. */
function topUnderLinux(ffi: typeof Ffi, systemKib: number): bigint | undefined {
  if (systemStackLimits().soft < systemKib) {
    const signature = { arguments: ["int32", "pointer"], return: "int32" } as const;
    const { functions } = ffi.dlopen(null, { getrlimit: signature, setrlimit: signature });
    const limits = new BigUint64Array(2);
    functions.getrlimit(RLIMIT_STACK, limits);
    limits[0] = BigInt(systemKib * 1024);
    if (functions.setrlimit(RLIMIT_STACK, limits) !== 0) return undefined;
  }
  const top = /^\w+-(\w+) .* \[stack\]$/m.exec(ownProcessFile("maps"))?.[1];
  return top === undefined ? undefined : BigInt(`0x${top}`);
}

function ownProcessFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, "utf8");
  } catch {
    return "";
  }
}
