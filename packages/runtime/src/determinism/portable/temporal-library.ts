// One `Temporal` for all versions of Node: the package temporal-polyfill, with Destiny's rules of time zones.
import vm from "node:vm";
import type { FindTimeZone, TimeZone } from "@destiny/core/kernel/time-zones";
import { builtFile } from "./built-file.ts";
import { readTimeZones } from "./time-zones.ts";

/** The library's objects belong to its own context, and must not reach a service. */
export interface TemporalLibrary {
  /** The classes of `Temporal`, by their names. */
  readonly classes: Readonly<Record<string, new (...args: unknown[]) => object>>;
  /** What the library has thrown; undefined for an error of other code. */
  refusalIn(thrown: unknown): Refusal | undefined;
}

/** An error of the library, with a message that is the same on all versions of Node. */
interface Refusal {
  readonly name: "RangeError" | "TypeError" | "SyntaxError";
  readonly message: string;
}

/** The last instant that `Temporal` can express. */
const INSTANT_MAX = 8.64e15;
/** The meter recognises an overflow of the stack by this message. */
const OVERFLOW = "Maximum call stack size exceeded";
const NO_DETAILS = "Invalid argument";

class OwnRefusal implements Refusal {
  readonly name: Refusal["name"];
  readonly message: string;

  constructor(name: Refusal["name"], message = NO_DETAILS) {
    this.name = name;
    this.message = message.replace(/might need .*/, "a service has only the calendars iso8601 and gregory");
  }
}

/** What the library asks of a zone, in seconds and under the names that its build has given the functions. */
function offsetsOf(zone: TimeZone): object {
  return {
    ze: (instant: number) => zone.offsetAt(1_000 * instant) / 1_000,
    Ae: (localTime: number) => zone.instantsOf(1_000 * localTime).map((instant) => instant / 1_000),
    C(instant: number, direction: number): number | undefined {
      const change =
        direction > 0 ? zone.changeAfter(1_000 * instant - 1) : zone.changeBefore(1_000 * instant);
      return change === undefined || change > INSTANT_MAX ? undefined : change / 1_000;
    },
  };
}

/** The library knows zones only through `Intl.DateTimeFormat`. tools/bundle-realm.mjs makes it use `offsets`. */
function formatClassOf(find: FindTimeZone): object {
  return function DateTimeFormat(_locale: string, { timeZone }: { timeZone: string }): object {
    const zone = find(timeZone);
    if (zone === undefined) throw new OwnRefusal("RangeError", `Invalid TimeZone: ${timeZone}`);
    return { offsets: offsetsOf(zone), resolvedOptions: () => ({ timeZone: zone.primaryName }) };
  };
}

/** In a context of its own, the library neither counts steps nor changes what a service sees, such as `RegExp.$1`. */
function evaluate(script: string): TemporalLibrary {
  const context = vm.createContext(vm.constants.DONT_CONTEXTIFY);
  context["Intl"] = { DateTimeFormat: formatClassOf(readTimeZones()) };
  for (const name of ["RangeError", "TypeError"] as const)
    context[name] = function refusal(message?: string): Refusal {
      return new OwnRefusal(name, message);
    };
  // The library prints the whole numbers of a duration with this method, which gives the digits of the machine's locale.
  context["Number"].prototype.toLocaleString = function (this: number): string {
    return String(BigInt(this));
  };
  // Without a `process`, the library computes a text for debuggers in each new object.
  context["process"] = {};
  return {
    classes: vm.runInContext(`${script}; library.Temporal`, context, { filename: "temporal-polyfill" }),
    refusalIn(thrown) {
      if (thrown instanceof OwnRefusal) return thrown;
      if (!(thrown instanceof context["Error"])) return undefined;
      const { name, message } = thrown as Refusal;
      return { name, message: message === OVERFLOW ? OVERFLOW : NO_DETAILS };
    },
  };
}

const readLibrary = builtFile("temporal-library.js", evaluate);

/** Reads the library and the rules of time zones, and returns the function that evaluates them at its first call. */
export function readTemporalLibrary(): () => TemporalLibrary {
  readTimeZones();
  return readLibrary();
}
