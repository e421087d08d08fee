import nodeCrypto from "node:crypto";
import { writeSync } from "node:fs";
import { url as inspectorUrl } from "node:inspector";
import { syncBuiltinESMExports } from "node:module";
import { startThread } from "@destiny/system/threads/start-thread";
import { placeIn, RUNNING_CALL } from "./blame.ts";

/** The data that the watchdog's thread is started with. */
export interface LoopWatch {
  readonly call: Int32Array;
  readonly seconds: number;
  /** The name of the global symbol under which the main thread keeps the function that reports the loop. */
  readonly hook: string;
}

type AnyFunction = (...args: unknown[]) => unknown;

/**
 * How long one call of a protocol may run before it counts as an endless loop. A normal call takes
 * microseconds.
 */
const CALL_SECONDS_MAX = 10;
const HOOK_SYMBOL_KEY = "destiny.protocol.stuck";
const STANDARD_ERROR = 2;

const CLOCK_ADVICE = "a protocol learns of time only by port.setTimer";
const RANDOM_ADVICE = "derive the choice from the view, the slot or a digest";

const guardedFiles: string[] = [];

/**
 * Makes clocks, timers and randomness throw when code in one of these files calls them, and ends the process
 * if a call of the protocol does not return. The guard catches mistakes and is no sandbox.
 */
export function guardSimulation(files: readonly string[]): void {
  const isFirst = guardedFiles.length === 0;
  guardedFiles.push(...files);
  if (!isFirst) return;
  forbidFunctions(Math, "Math.", ["random"], RANDOM_ADVICE);
  forbidFunctions(Object.getPrototypeOf(crypto), "crypto.", ["getRandomValues", "randomUUID"], RANDOM_ADVICE);
  forbidFunctions(
    nodeCrypto,
    "crypto.",
    ["randomBytes", "randomFillSync", "randomInt", "randomUUID"],
    RANDOM_ADVICE,
  );
  forbidFunctions(Date, "Date.", ["now"], CLOCK_ADVICE);
  forbidFunctions(performance, "performance.", ["now"], CLOCK_ADVICE);
  forbidFunctions(process.hrtime, "process.hrtime.", ["bigint"], CLOCK_ADVICE);
  forbidFunctions(process, "process.", ["hrtime", "uptime"], CLOCK_ADVICE);
  forbidFunctions(
    globalThis,
    "",
    ["setTimeout", "setInterval", "setImmediate", "queueMicrotask"],
    CLOCK_ADVICE,
  );
  globalThis.Date = new Proxy(Date, { construct: constructDate });
  syncBuiltinESMExports();
  // No watchdog runs under a debugger, where a breakpoint can hold a call for any time.
  if (inspectorUrl() === undefined) watchLoops();
}

function forbidFunctions(owner: object, prefix: string, names: readonly string[], advice: string): void {
  for (const name of names) {
    const apply = (original: AnyFunction, self: unknown, args: unknown[]): unknown => {
      refuseCallerOf(apply, `${prefix}${name}()`, advice);
      return Reflect.apply(original, self, args);
    };
    Reflect.set(owner, name, new Proxy(Reflect.get(owner, name), { apply }));
  }
}

function constructDate(original: DateConstructor, args: unknown[], target: NewableFunction): object {
  if (args.length === 0) refuseCallerOf(constructDate, "new Date()", CLOCK_ADVICE);
  return Reflect.construct(original, args, target);
}

function refuseCallerOf(called: CallableFunction, name: string, advice: string): void {
  const trace = { stack: "" };
  Error.captureStackTrace(trace, called);
  const [, caller = ""] = String(trace.stack).split("\n");
  if (placeIn(guardedFiles, caller) === undefined) return;
  const error = new Error(`${name} would make two runs of one seed differ: ${advice}`);
  Error.captureStackTrace(error, called);
  throw error;
}

function watchLoops(): void {
  Reflect.set(globalThis, Symbol.for(HOOK_SYMBOL_KEY), () => {
    Error.stackTraceLimit = 100;
    const place = placeIn(guardedFiles, new Error("the interrupted code").stack ?? "") ?? guardedFiles[0];
    const text = `a call of the protocol has not returned after ${CALL_SECONDS_MAX} s: look for an endless loop (${place})`;
    writeSync(STANDARD_ERROR, `destiny: ${text}\n`);
  });
  const workerData: LoopWatch = { call: RUNNING_CALL, seconds: CALL_SECONDS_MAX, hook: HOOK_SYMBOL_KEY };
  startThread(new URL("../../dist/protocols/loop-watchdog.js", import.meta.url), { workerData }).unref();
}
