import type { Resource } from "@destiny/core/service/interface/resources";
import { checkUse, fixedNodeEnv, guardResources, OTHER_TRAPS } from "../determinism/guard/resource-guard.ts";
import { currentLoading, readOnce, refuseAction, refuseInOwnFile } from "./loading.ts";

type Members = Record<string, unknown>;
type AnyFunction = (...args: unknown[]) => unknown;

/** The modules of Node that reach a replica's machine. */
export const MACHINE_MODULES: ReadonlyMap<string, Resource> = new Map([
  ...["fs", "fs/promises", "v8"].map((name) => [name, "files"] as const),
  ["os", "environment"],
  ...["child_process", "worker_threads"].map((name) => [name, "processes"] as const),
  ...["net", "tls", "http", "https", "dgram", "dns", "dns/promises"].map(
    (name) => [name, "network"] as const,
  ),
]);
const PURE =
  /^(net\.(isIP|BlockList|SocketAddress)|v8\.(de)?serialize|http\.validate|process\.(hrtime|uptime))/;
const READS = /^(fs\.(access|exists|l?stat|readdir|readFile|realpath)Sync|os\.(?!set)|process\.(cwd|get.id))/;
/** The first run of the program in the process has registered its listeners already. */
const LISTENS = ["on", "once", "off", "addListener", "removeListener", "setMaxListeners", "emitWarning"];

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

/** A copy of one of the {@link MACHINE_MODULES}, whose functions follow the rules for calls and for loading. */
export function machineModule(name: string): Members {
  const resource = MACHINE_MODULES.get(name);
  const copy = guardedCopy(process.getBuiltinModule(name) as Members, name.replace("/", "."), resource);
  if (MACHINE_MODULES.has(`${name}/promises`)) copy["promises"] = machineModule(`${name}/promises`);
  return copy;
}

/** The realm's `process`, without `nextTick`. */
export function processObject(): Members {
  const copy = guardedCopy(process, "process");
  const hrtime = Object.assign(() => [0, 0], { bigint: () => 0n });
  const listeners = Object.fromEntries(LISTENS.map((name) => [name, () => copy]));
  const { argv, execArgv, title } = process;
  return Object.assign(copy, listeners, {
    argv: [...argv],
    execArgv: [...execArgv],
    title,
    hrtime,
    uptime: () => 0,
    env: environment(),
    stdout: quietWhileLoading(process.stdout),
    stderr: quietWhileLoading(process.stderr),
    report: guardedCopy(process.report, "process.report"),
    [Symbol.toStringTag]: "process",
  });
}

let isMuted = false;

/** Runs code of a realm, and drops what that code prints. */
export function withoutOutput(run: () => void): void {
  const wasMuted = isMuted;
  isMuted = true;
  try {
    run();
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

function guardedCopy(original: object, prefix: string, resource?: Resource): Members {
  const copy: Members = {};
  for (const [name, described] of Object.entries(Object.getOwnPropertyDescriptors(original))) {
    // Other getters warn that they are deprecated, or open the standard input.
    const value: unknown = /^([A-Z][a-z]|opendir)/.test(name) ? Reflect.get(original, name) : described.value;
    const guarded = guardsOf(original)[name];
    copy[name] =
      typeof value === "function"
        ? guardedFunction(
            (guarded ?? value) as AnyFunction,
            `${prefix}.${name}`,
            guarded ? undefined : resource,
          )
        : value;
  }
  return copy;
}

/** With `resource`, the function has no guard yet. Its result may be a socket, whose methods have none either. */
function guardedFunction(original: AnyFunction, name: string, resource: Resource | undefined): AnyFunction {
  if (PURE.test(name)) return original;
  const check = (): void => {
    if (currentLoading() !== undefined) refuseAction(`${name}()`);
    if (resource !== undefined) checkUse(resource, `${name}()`);
  };
  function apply(target: AnyFunction, self: unknown, args: unknown[]): unknown {
    const loading = currentLoading();
    const call = (): unknown => Reflect.apply(target, self, args);
    if (loading === undefined || !READS.test(name)) {
      check();
      return call();
    }
    if (!loading.allowsEnvironment || name.startsWith("fs.")) refuseInOwnFile(`${name}()`, apply);
    return readOnce(loading, JSON.stringify([name, args]), call);
  }
  const construct = (target: AnyFunction, args: unknown[], derived: AnyFunction): object => {
    check();
    return Reflect.construct(target, args, derived);
  };
  return new Proxy(original, { apply, construct });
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
