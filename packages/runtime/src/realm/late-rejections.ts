import { promiseHooks } from "node:v8";
import { describeError } from "../determinism/output/error-description.ts";
import type { Realm } from "./realm.ts";

/**
 * For tests, whose process a rejection would end: runs functions of a service, and then throws for the first promise
 * that they have left rejected without a handler. A replica only logs such an error.
 */
export function refusingLateErrors<Result>(realm: Realm, run: () => Result): Result {
  const unhandled = new Set<Promise<unknown>>();
  const parents = new Map<Promise<unknown>, Promise<unknown> | undefined>();
  const stop = promiseHooks.createHook({
    init: (promise, parent) => void parents.set(promise, parent),
    settled(promise) {
      if (promise instanceof realm.global.Promise) unhandled.add(promise);
    },
    // A handler runs for the promise that `then` or `await` has derived.
    before: (promise) => void unhandled.delete(parents.get(promise) as Promise<unknown>),
  });
  // The callbacks must be functions of the realm, or they would wait in the queue of the process.
  const errors = realm.global.Object.keys({}) as unknown[];
  let result: Result;
  try {
    result = run();
    realm.endCall();
  } finally {
    stop();
    for (const promise of unhandled) promise.catch(errors.push.bind(errors));
    realm.endCall();
  }
  if (errors.length === 0) return result;
  throw new Error(
    `the service failed after its function had ended, so it must not use promises or callbacks: ${describeError(errors[0])}`,
  );
}
