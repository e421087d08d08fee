import { isNativeError } from "node:util/types";
import { CALLER_TEXT } from "@destiny/core/service/values/failure-text";
import { hideFrames } from "../../../determinism/output/hidden-stacks.ts";
import { hasNode26 } from "../../../determinism/portable/language-level.ts";

/** V8's messages for the parts of the language that a service lacks. They stay undefined, because packages test for them. */
const ABSENT = ["Atomics", "SharedArrayBuffer", "WebAssembly"].map((name) => `${name} is not defined`);

/** Adds the cause to such an error when a service catches it. */
export function explainAbsent(error: unknown): void {
  if (!(hasNode26() && isNativeError(error))) return;
  const message = Object.getOwnPropertyDescriptor(error, "message")?.value;
  if (!ABSENT.includes(message)) return;
  const value = `${message}, because it cannot be used in a service`;
  for (const key of ["message", CALLER_TEXT]) Reflect.defineProperty(error, key, { value });
}

/** Keeps stack frames from the service, and tells callers the texts of its errors. */
export function prepareErrors(): void {
  const format = Object.freeze((error: object, sites: object[]) => hideFrames(error, sites));
  // Another formatter would get the frames.
  Object.defineProperty(Error, "prepareStackTrace", { get: () => format, set() {}, enumerable: false });
  // No error of this realm comes from Node, whatever its code is.
  Object.defineProperty(Error.prototype, CALLER_TEXT, {
    get(this: Error) {
      return String(this.message);
    },
  });
  Object.defineProperty(ReferenceError.prototype, CALLER_TEXT, {
    get(this: Error) {
      const name = /^([\w$]+) is not defined$/.exec(this.message)?.[1];
      return (
        name && `the service threw a ReferenceError: ${name} is not defined, or cannot be used in a service`
      );
    },
  });
}
