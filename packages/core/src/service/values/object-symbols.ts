/** The member of an object that says why `structuredClone` refuses the object. */
export const WHY_NOT_CLONED: symbol = Symbol.for("destiny.why-not-cloned");

/** The method by which `console.log` shows an object. */
export const INSPECT: symbol = Symbol.for("nodejs.util.inspect.custom");
