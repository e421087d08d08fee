import { PlainDataError } from "./canonical-json.ts";

/** Returns the result of a user's function. Throws if the result is a promise. */
export function synchronous(result: unknown, subject: string): unknown {
  if (Object.prototype.toString.call(result) !== "[object Promise]") return result;
  // The call fails in any case, so a rejection must not also end the process.
  (result as PromiseLike<unknown>).then(undefined, () => undefined);
  throw new PlainDataError(`${subject} must not be async or return a promise`);
}
