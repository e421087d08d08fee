import childProcess from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns";
import fs from "node:fs";
import https from "node:https";
import Module from "node:module";
import net from "node:net";
import os from "node:os";
import tls from "node:tls";
import v8 from "node:v8";
import workerThreads from "node:worker_threads";
import type { Resource } from "@destiny/core/service/interface/resources";
import type { Callee } from "@destiny/core/service/values/function-guard";
import { http } from "@destiny/system/network/http";
import { currentScope } from "../../program/command-scope.ts";
import { sizeMeter } from "../built-ins/size-meter.ts";
import { isCalledFrom, OWN_FILE } from "./call-sites.ts";
import { violation, withoutNoting } from "./violations.ts";

type Assign = (owner: object, name: string, value: unknown) => void;
type AnyFunction = (...args: unknown[]) => unknown;

/** The modules of Node that read source files to describe an error. */
const ERROR_DESCRIBERS = /^node:(assert|internal\/(assert|source_map)\/)/;
/** The uses of `process.env` besides reading a variable. */
export const OTHER_TRAPS = [
  "set",
  "has",
  "ownKeys",
  "deleteProperty",
  "defineProperty",
  "getOwnPropertyDescriptor",
] as const;
const STANDARD_OUTPUTS: readonly unknown[] = [1, 2];

/**
 * For each resource: an object, its name in errors, and its guarded members. Without a list, all functions
 * but the classes.
 */
const GUARDED: Record<Resource, readonly (readonly [object, string, string[]?])[]> = {
  files: [
    [fs.realpath, "fs.realpath.", ["native"]],
    [fs.realpathSync, "fs.realpathSync.", ["native"]],
    [fs, "fs."],
    [fs, "fs.", ["ReadStream", "WriteStream"]],
    [fs.promises, "fs.promises."],
    [Module.prototype, "", ["require"]],
    [process, "process.", ["chdir", "dlopen", "loadEnvFile", "umask"]],
    [process.report, "process.report.", ["writeReport"]],
    [v8, "v8.", ["writeHeapSnapshot"]],
  ],
  environment: [
    [os, "os."],
    [process, "process.", ["cwd", "cpuUsage", "memoryUsage", "resourceUsage", "getuid", "getgid"]],
    [process.report, "process.report.", ["getReport"]],
  ],
  processes: [
    [childProcess, "child_process."],
    [childProcess.ChildProcess.prototype, "child_process.", ["spawn"]],
    [workerThreads, "", ["Worker"]],
    [process, "process.", ["abort", "binding", "execve", "exit", "kill", "setuid", "setgid"]],
  ],
  network: [
    [net, "net.", ["connect", "createConnection"]],
    [net.Socket.prototype, "socket.", ["connect"]],
    [net.Server.prototype, "server.", ["listen"]],
    [tls, "tls.", ["connect"]],
    [http, "http.", ["get", "request"]],
    [https, "https.", ["get", "request"]],
    [dgram.Socket.prototype, "socket.", ["bind", "connect", "send"]],
    [dns, "dns."],
    [dns.promises, "dns.promises."],
    [dns.Resolver.prototype, "resolver."],
    [dns.promises.Resolver.prototype, "resolver."],
  ],
};

/** Finding the file that reads `NODE_ENV` takes a stack trace. */
const NODE_ENV_STEPS = 1_200;

/** Undefined until a service runs in this process. Nothing is refused then. */
let allowed: readonly Resource[] | undefined;

/** The text becomes part of replies, so a change needs a feature level. */
function refuseUse(resource: Resource, name: string): never {
  throw violation(
    `${name} cannot be used in a service: each replica has its own ${resource}. ` +
      `Pass data as an argument or as founding data, or define the service with allow: ["${resource}"]`,
  );
}

/** Sets the resources that the service in this process may use. Returns those before. */
export function setAllowed(next: readonly Resource[] | undefined): readonly Resource[] | undefined {
  const before = allowed;
  allowed = next;
  return before;
}

/** Runs a function for which further resources are allowed. */
export function allowing<Result>(further: readonly Resource[], run: () => Result): Result {
  const before = setAllowed(allowed && [...allowed, ...further]);
  try {
    return run();
  } finally {
    allowed = before;
  }
}

/**
 * Replaces, by `assign`, Node's functions for files, the environment, processes and the network with ones
 * that refuse a guarded service what it is not allowed. threat-model.md lists what this guard does not withstand.
 */
export function guardResources(assign: Assign): void {
  for (const resource of Object.keys(GUARDED) as Resource[]) {
    for (const [owner, prefix, names = functionNamesOf(owner)] of GUARDED[resource]) {
      for (const name of names) {
        const original: unknown = Reflect.get(owner, name);
        if (typeof original === "function")
          assign(owner, name, guardFunction(original as AnyFunction, resource, `${prefix}${name}()`));
      }
    }
  }
  assign(process, "env", guardVariables(process.env));
}

function functionNamesOf(owner: object): string[] {
  return Object.keys(owner).filter((name) => /^[a-z]/.test(name));
}

/** Refuses a use that has no guarded function, unless the resource is allowed. */
export function checkUse(resource: Resource, name: string): void {
  if (isRestricted(resource)) refuseUse(resource, name);
}

/** Whether the service's definition allows it the environment. */
export function isEnvironmentAllowed(): boolean {
  return allowed?.includes("environment") === true;
}

function isRestricted(resource: Resource): boolean {
  return currentScope() === "guarded service" && allowed !== undefined && !allowed.includes(resource);
}

function guardFunction(original: AnyFunction, resource: Resource, name: string): AnyFunction {
  function apply(target: AnyFunction, self: unknown, args: unknown[]): unknown {
    if (isRestricted(resource) && !isHarmless(name, args[0]) && !isCalledFrom(ERROR_DESCRIBERS, apply)) {
      // Node catches errors of calls that it makes only on some machines, such as those that print in colour.
      if (isCalledFrom(/^node:internal\/(?!modules)/, apply)) withoutNoting(() => refuseUse(resource, name));
      else refuseUse(resource, name);
    }
    return Reflect.apply(target, self, args);
  }
  return new Proxy(original, {
    apply,
    construct(target, args, derived) {
      checkUse(resource, name);
      return Reflect.construct(target, args, derived);
    },
  });
}

/** Whether a call only loads a module of Node, or prints, as `console.log` does if the output is a file. */
function isHarmless(name: string, first: unknown): boolean {
  if (name === "require()") return typeof first === "string" && Module.isBuiltin(first);
  return name === "fs.writeSync()" && STANDARD_OUTPUTS.includes(first);
}

/** What a service finds in `NODE_ENV` if it may not read variables. `trap` is the function that the read has called. */
export function fixedNodeEnv(trap: Callee): string | undefined {
  if (!isRestricted("environment")) return undefined;
  sizeMeter.count(NODE_ENV_STEPS);
  if (isCalledFrom(OWN_FILE, trap)) checkVariable("NODE_ENV", trap);
  // Many libraries read NODE_ENV in every call, so it has one value at all replicas.
  return "production";
}

function guardVariables(variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  function get(target: object, key: PropertyKey): unknown {
    if (key === "NODE_ENV") return fixedNodeEnv(get) ?? Reflect.get(target, key);
    checkVariable(key, get);
    return Reflect.get(target, key);
  }
  const traps = OTHER_TRAPS.map((name) => [
    name,
    function trap(target: object, key?: PropertyKey, value?: unknown): unknown {
      checkVariable(key, trap);
      return (Reflect[name] as AnyFunction)(target, key, value);
    },
  ]);
  return new Proxy(variables, { ...Object.fromEntries(traps), get });
}

/** Refuses a use of `process.env`, unless the environment is allowed. */
function checkVariable(key: PropertyKey | undefined, trap: Callee): void {
  // Node itself reads variables, for example to choose the colours of `console.log`.
  if (!isRestricted("environment") || typeof key === "symbol" || isCalledFrom(/^node:/, trap)) return;
  refuseUse("environment", key === undefined ? "process.env" : `process.env.${key}`);
}
