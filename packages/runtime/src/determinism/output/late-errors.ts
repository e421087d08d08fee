import { writeSync } from "node:fs";
import { inspect } from "node:util";
import { promiseHooks } from "node:v8";
import { StateOutsideCommandError } from "@destiny/core/service/values/data-errors";
import type { HostLog } from "@destiny/system/host-log";
import { currentScope } from "../../program/command-scope.ts";
import { sizeMeter } from "../built-ins/size-meter.ts";
import { withoutGetters } from "./thrown-values.ts";

/** The promises that a service created, in a command or in the continuation of such a promise. */
const servicePromises = new WeakSet<Promise<unknown>>();
let isInContinuation = false;
let followsContinuations = false;
let log: HostLog | undefined;
let errorCount = 0;

/** Whether a function of the service is running, or the continuation of one of its promises. */
export function isServiceRunning(): boolean {
  return isInContinuation || currentScope() !== "replica";
}

/**
 * Keeps the process running when a promise of the service is rejected, or when a callback uses the state
 * after its command. Such errors are logged. Every other unhandled error still ends the process, because it
 * may be a defect of the replica.
 */
export function surviveLateErrors(hostLog: HostLog): void {
  const isInstalled = log !== undefined;
  log = hostLog;
  if (isInstalled) return;
  promiseHooks.onInit((promise: Promise<unknown>) => {
    if (!isInContinuation && currentScope() === "replica") return;
    servicePromises.add(promise);
    followContinuations();
  });
  catchErrorsOfTicks();
  catchUnhandledErrors();
}

/**
 * With `--unhandled-rejections=strict`, Node first reports a rejection as an uncaught exception, without its
 * promise. The event with the promise follows at once, and tells whether the rejection is the service's.
 */
function catchUnhandledErrors(): void {
  let lastExit = { isCancelled: false };
  process.on("unhandledRejection", (reason, promise) => {
    if (servicePromises.has(promise) || reason instanceof StateOutsideCommandError) {
      lastExit.isCancelled = true;
      logLateError(reason);
    } else if (process.listenerCount("unhandledRejection") === 1) throw reason;
  });
  process.on("uncaughtException", (error, origin) => {
    const exit = { isCancelled: false };
    lastExit = exit;
    if (error instanceof StateOutsideCommandError) return logLateError(error);
    if (process.listenerCount("uncaughtException") > 1) return;
    if (origin !== "unhandledRejection") exitWith(error);
    queueMicrotask(() => exit.isCancelled || exitWith(error));
  });
}

/**
 * Wraps `process.nextTick` so that errors in a service's callbacks are logged and do not end the process. The
 * function cannot be refused like a timer, because `console.log` uses it.
 */
function catchErrorsOfTicks(): void {
  const { nextTick } = process;
  process.nextTick = (callback, ...args) => {
    if (!isInContinuation && currentScope() === "replica") return nextTick(callback, ...args);
    nextTick(() => {
      try {
        callback(...args);
      } catch (error) {
        logLateError(error);
      }
    });
  };
}

/**
 * Installs the hooks that tell when a continuation of a service's promise is running. They slow every promise
 * of the process, so they are installed only once the service has created a promise.
 */
function followContinuations(): void {
  if (followsContinuations) return;
  followsContinuations = true;
  promiseHooks.createHook({
    before: (promise) => {
      isInContinuation = servicePromises.has(promise);
    },
    after: () => {
      isInContinuation = false;
    },
  });
}

/** Logs the 1st, 2nd, 4th, 8th error and so on, because clients can cause any number. */
function logLateError(error: unknown): void {
  errorCount += 1;
  if (!Number.isInteger(Math.log2(errorCount))) return;
  log?.(
    "error",
    "the service failed after its command had ended: commands must not use promises or callbacks",
    {
      error: inspect(sizeMeter.isEnabled() ? withoutGetters(error) : error, { customInspect: false }),
      count: errorCount,
    },
  );
}

/** Does what Node does with an uncaught exception when no listener exists. */
function exitWith(error: unknown): never {
  try {
    writeSync(2, `${inspect(error)}\n`);
  } finally {
    process.exit(1);
  }
}
