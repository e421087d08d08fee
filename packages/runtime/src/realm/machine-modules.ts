// The guarded copies of `os` and `process`, from which a realm makes what its service finds of the machine.
import os from "node:os";
import { fixedNodeEnv, guardResources, OTHER_TRAPS } from "../determinism/guard/resource-guard.ts";
import { currentLoading, readOnce, refuseInOwnFile } from "./loading.ts";

type Members = Record<string, unknown>;
type AnyFunction = (...args: unknown[]) => unknown;

let guards: Map<object, Members> | undefined;

/** What the guard of resources would put in place of an object's members. The object stays as it is. */
function guardsOf(owner: object): Members {
  if (guards === undefined) {
    const found = new Map<object, Members>();
    guardResources((each, name, value) => found.set(each, { ...found.get(each), [name]: value }));
    guards = found;
  }
  return guards.get(owner) ?? {};
}

/** A function without arguments that reads the machine. All loadings of a program get the same result. */
function guardedRead(owner: object, name: string): () => unknown {
  const read = guardsOf(owner)[name] as () => unknown;
  return () => {
    const loading = currentLoading();
    return loading === undefined ? read() : readOnce(loading, name, read);
  };
}

/** The functions of `node:os`. */
export function osFunctions(): Members {
  return Object.fromEntries(Object.keys(guardsOf(os)).map((name) => [name, guardedRead(os, name)]));
}

/** The realm's `process`, without `nextTick`. */
export function processObject(): Members {
  const { version, versions, platform, arch, pid, argv, execArgv } = process;
  return {
    version,
    versions,
    platform,
    arch,
    pid,
    argv: [...argv],
    execArgv: [...execArgv],
    cwd: guardedRead(process, "cwd"),
    hrtime: Object.assign(() => [0, 0], { bigint: () => 0n }),
    uptime: () => 0,
    env: environment(),
    stdout: quietWhileLoading(process.stdout),
    stderr: quietWhileLoading(process.stderr),
  };
}

let isMuted = false;

/** Runs code of a realm, and drops what that code prints. */
export function withoutOutput<Result>(run: () => Result): Result {
  const wasMuted = isMuted;
  isMuted = true;
  try {
    return run();
  } finally {
    isMuted = wasMuted;
  }
}

let hasWithheld = false;

/** Whether {@link quietWhileLoading} has left out some output. */
export function hasWithheldOutput(): boolean {
  return hasWithheld;
}

/** The console or a stream, without the output that the program's first run has printed already. */
export function quietWhileLoading(output: object): object {
  const get = (_: object, key: PropertyKey): unknown => {
    const member: unknown = Reflect.get(output, key);
    if (typeof member !== "function" || !(key === "write" || (output === console && key !== "Console")))
      return member;
    const quietResult = key === "write" ? true : undefined;
    return (...args: unknown[]) => {
      if (!isMuted && currentLoading() === undefined) return Reflect.get(output, key).apply(output, args);
      hasWithheld = true;
      return quietResult;
    };
  };
  return new Proxy(output, { get });
}

/** While a program loads that is not allowed the environment, its packages find no variable but `NODE_ENV`. */
function environment(): object {
  const guarded = guardsOf(process)["env"] as NodeJS.ProcessEnv;
  const variables = (): object => currentLoading()?.variables ?? guarded;
  function get(_: object, key: PropertyKey): unknown {
    const loading = currentLoading();
    if (loading === undefined || loading.allowsEnvironment)
      return (key === "NODE_ENV" ? fixedNodeEnv(get) : undefined) ?? Reflect.get(variables(), key);
    refuseInOwnFile(`process.env.${String(key)}`, get);
    return key === "NODE_ENV" ? "production" : undefined;
  }
  // With the guarded variables as its target, the proxy would check each read by a forbidden one.
  const forwarded = OTHER_TRAPS.map((name) => [
    name,
    (_: object, key: unknown, value: unknown) => (Reflect[name] as AnyFunction)(variables(), key, value),
  ]);
  // Calls find what a loading module has set.
  const set = (_: object, key: PropertyKey, value: unknown): boolean =>
    Reflect.set(guarded, key, value) && Reflect.set(variables(), key, String(value));
  return new Proxy({}, { ...Object.fromEntries(forwarded), get, set });
}
