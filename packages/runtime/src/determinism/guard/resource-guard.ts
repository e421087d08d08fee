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

/** How the guard treats a service's use of its machine. */
export interface ResourcePolicy {
  readonly allow: readonly Resource[];
  /** Called before each use of another resource. Throws to refuse the use. */
  readonly onUse: (resource: Resource, name: string) => void;
  /** Is told when the program's own files read `NODE_ENV`, and throws to refuse that. */
  readonly onNodeEnv?: ((trap: Callee) => void) | undefined;
}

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

let policy: ResourcePolicy = { allow: [], onUse: () => undefined };

/**
 * The `onUse` of the rule `guardedResources`. Its text becomes part of replies, so a change needs new rules.
 */
export function refuseUse(resource: Resource, name: string): never {
  throw violation(
    `${name} cannot be used in a service: each replica has its own ${resource}. ` +
      `Pass data as an argument or as founding data, or define the service with allow: ["${resource}"]`,
  );
}

/** Sets the policy for the service that runs in this process. Returns the policy before. */
export function setResourcePolicy(next: ResourcePolicy): ResourcePolicy {
  const before = policy;
  policy = next;
  return before;
}

/** Runs a function for which further resources are allowed. */
export function allowing<Result>(further: readonly Resource[], run: () => Result): Result {
  const before = setResourcePolicy({ ...policy, allow: [...policy.allow, ...further] });
  try {
    return run();
  } finally {
    policy = before;
  }
}

/**
 * Replaces, by `assign`, Node's functions for files, the environment, processes and the network with ones
 * that follow the policy while a guarded service runs. threat-model.md lists what this guard does not withstand.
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

/** Applies the policy to a use that has no guarded function. */
export function checkUse(resource: Resource, name: string): void {
  if (isRestricted(resource)) policy.onUse(resource, name);
}

/** Whether the service's definition allows it the environment. */
export function isEnvironmentAllowed(): boolean {
  return policy.allow.includes("environment");
}

function isRestricted(resource: Resource): boolean {
  return currentScope() === "guarded service" && !policy.allow.includes(resource);
}

function guardFunction(original: AnyFunction, resource: Resource, name: string): AnyFunction {
  function apply(target: AnyFunction, self: unknown, args: unknown[]): unknown {
    if (isRestricted(resource) && !isHarmless(name, args[0]) && !isCalledFrom(ERROR_DESCRIBERS, apply)) {
      // Node catches errors of calls that it makes only on some machines, such as those that print in colour.
      if (isCalledFrom(/^node:internal\/(?!modules)/, apply))
        withoutNoting(() => policy.onUse(resource, name));
      else policy.onUse(resource, name);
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
  if (!isRestricted("environment") || policy.onUse !== refuseUse) return undefined;
  sizeMeter.count(NODE_ENV_STEPS);
  if (policy.onNodeEnv !== undefined && isCalledFrom(OWN_FILE, trap)) policy.onNodeEnv(trap);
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

/** Applies the policy to a use of `process.env`. */
export function checkVariable(key: PropertyKey | undefined, trap: Callee): void {
  // Node itself reads variables, for example to choose the colours of `console.log`.
  if (!isRestricted("environment") || typeof key === "symbol" || isCalledFrom(/^node:/, trap)) return;
  policy.onUse("environment", key === undefined ? "process.env" : `process.env.${key}`);
}
