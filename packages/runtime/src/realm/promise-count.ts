// Tells whether a realm can have callbacks. Each callback belongs to a promise, and V8 reports every new promise,
// whether a constructor, a built-in or an async function has made it.
import { isProxy } from "node:util/types";
import { promiseHooks } from "node:v8";
import { isInService } from "../program/command-scope.ts";

const { getOwnPropertyDescriptor, getPrototypeOf } = Object;
const PROCESS_PROTOTYPE = Promise.prototype;

let count = 0;
let isCounting = false;

/** How many promises have been made since the first call, apart from those that are plainly the process's own. */
export function countForeignPromises(): number {
  if (!isCounting) promiseHooks.onInit(notePromise);
  isCounting = true;
  return count;
}

function notePromise(promise: Promise<unknown>): void {
  if (isInService() || !isOfProcess(getPrototypeOf(promise))) count += 1;
}

/** Node's own promises have a copy of the process's prototype. `instanceof` could run a service's proxy. */
function isOfProcess(prototype: object): boolean {
  if (prototype === PROCESS_PROTOTYPE) return true;
  return !isProxy(prototype) && getOwnPropertyDescriptor(prototype, "then")?.value === PROCESS_PROTOTYPE.then;
}
