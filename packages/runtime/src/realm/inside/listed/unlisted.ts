// What a service finds in place of the parts of Node that its rules do not list.
import { violation } from "../../../determinism/guard/violations.ts";
import { countSizeSteps } from "../../metering/counting.ts";

/** The members of a module or another object, by their names. */
export type Members = Record<string, unknown>;

/** The language and module loaders ask any object for these. */
const ASKED_OF_ALL = ["then", "toJSON", "__esModule"];
const PLACEHOLDER_STEPS = 700;
/** The read of a member through a proxy. */
const MEMBER_STEPS = 20;

/** Fails the running call, even if that call catches the error. */
export function refuseUnlisted(name: string): never {
  throw violation(`${name} cannot be used in a service: it is not among the built-ins that the rules list`);
}

/** Makes an object from names that spaces separate. */
export function membersNamed(names: string, make: (name: string) => unknown): Members {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, make(name)]));
}

/** A value that a package can import, extend and test with `instanceof`. Calling or converting it throws. */
export function placeholder(name: string): object {
  countSizeSteps(PLACEHOLDER_STEPS);
  function unlisted(): never {
    refuseUnlisted(name);
  }
  const refusing = { value: Object.freeze(() => refuseUnlisted(name)) };
  Object.defineProperties(unlisted, {
    name: { value: name },
    prototype: { value: Object.freeze({}) },
    toJSON: refusing,
    [Symbol.toPrimitive]: refusing,
  });
  return withUnlisted(name, Object.freeze(unlisted));
}

/** An object that gives `other(fullName)` for each member that it lacks, whether or not Node has that member. */
export function withUnlisted<Listed extends object>(
  name: string,
  listed: Listed,
  other: (fullName: string) => unknown = placeholder,
): Listed {
  const whole: Listed = new Proxy(listed, {
    get(_, key, receiver) {
      if (typeof key === "string") countSizeSteps(MEMBER_STEPS);
      if (key in listed || typeof key === "symbol" || receiver !== whole)
        return Reflect.get(listed, key, receiver);
      if (key === "default") return whole;
      return ASKED_OF_ALL.includes(key) ? undefined : other(`${name}.${key}`);
    },
  });
  return whole;
}
