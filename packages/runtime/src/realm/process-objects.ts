// A realm's errors inherit from those of the process, and a service also catches errors that the process has made.
// So the classes of those errors are built-ins of a service too.
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { freezeBuiltIns } from "../determinism/built-ins/freeze-built-ins.ts";
import { reachableFrom, stackAccessors } from "../determinism/built-ins/list-built-ins.ts";
import * as SHARED from "./shared-modules.ts";

const ERRORS = [Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];

/** Freezes for good all objects of the process that members and prototypes lead to from a realm. */
export function freezeProcessObjects(): void {
  for (const each of Object.values(SHARED))
    if (typeof each === "function" && each.prototype instanceof Error) freezeClass(each);
  freezeClass(SHARED.hideFrames);
  if (Object.isExtensible(Error)) freezeBuiltIns(reachableFrom([...ERRORS, ...stackAccessors()]), true);
}
