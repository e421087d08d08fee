/** The result of work that is mostly done at once. Only work that has to wait pays for a promise. */
export type MaybePromise<T> = T | Promise<T>;

/** Passes a result to `next`: at once, unless the result is a promise. */
export function andThen<T, U>(result: MaybePromise<T>, next: (value: T) => MaybePromise<U>): MaybePromise<U> {
  return result instanceof Promise ? result.then(next) : next(result);
}

/** Like `Promise.all`, but returns the results themselves if none is a promise. */
export function allOf<T>(results: MaybePromise<T>[]): MaybePromise<T[]> {
  for (const result of results) if (result instanceof Promise) return Promise.all(results);
  return results as T[];
}
