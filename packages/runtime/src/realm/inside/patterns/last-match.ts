// `RegExp.$1` and its like. They show only a service's matches, and not those with which Destiny does its own work.
import { countSizeSteps } from "../../metering/counting.ts";
import { meter } from "../../metering/meter.ts";

/** The static members of `RegExp` that show the last match, without their aliases. A group's index is its number. */
const STATIC_MEMBERS = ["$&", "$1", "$2", "$3", "$4", "$5", "$6", "$7", "$8", "$9", "$+", "$`", "$'"];
const ALIASES = { lastMatch: "$&", lastParen: "$+", leftContext: "$`", rightContext: "$'" };
const GETTER_STEPS = 50;
const NO_MATCH = { text: "", index: 0, groups: [""] as readonly (string | undefined)[] };

let last = NO_MATCH;
let input = "";

/** Copies the groups, because the service may change the result. */
export function noteMatch(found: RegExpExecArray): void {
  input = found.input;
  last = { text: input, index: found.index, groups: found.slice() };
}

export function forgetLastMatch(): void {
  last = NO_MATCH;
  input = "";
  // Instrumented code never sees V8's own record.
  if (!meter.isInstrumented) /^/.test("");
}

function partOf(name: string): string | undefined {
  const { text, index, groups } = last;
  if (name === "$`") return text.slice(0, index);
  if (name === "$'") return text.slice(index + (groups[0] as string).length);
  return groups[name === "$+" ? Math.max(1, groups.length - 1) : STATIC_MEMBERS.indexOf(name)] ?? "";
}

/** Puts a function in the place of a getter or setter. `apply` gets V8's function. */
export function replaceAccessor(
  owner: object,
  key: string,
  kind: "get" | "set",
  apply: (native: (value?: unknown) => string, self: unknown, args: unknown[]) => unknown,
): void {
  const native = Reflect.getOwnPropertyDescriptor(owner, key)?.[kind] as () => string;
  Object.defineProperty(owner, key, { [kind]: new Proxy(native, { apply }) });
}

/**
 * Makes the static members of `RegExp` show the matches of instrumented code. All other code searches in V8, and
 * finds V8's members. To be called before they are frozen.
 */
export function installLastMatch(): void {
  for (const [key, name] of [
    ...STATIC_MEMBERS.map((each) => [each, each] as const),
    ...Object.entries(ALIASES),
  ])
    replaceAccessor(RegExp, key, "get", (native) => {
      countSizeSteps(GETTER_STEPS);
      return meter.isInstrumented ? partOf(name) : native();
    });
  for (const key of ["input", "$_"]) {
    replaceAccessor(RegExp, key, "get", (native) => (meter.isInstrumented ? input : native()));
    replaceAccessor(RegExp, key, "set", (native, _, [value]) => {
      input = `${value}`;
      native(input);
    });
  }
}

/** Runs code whose matches leave no trace in the static members. */
export function unseen<Result>(run: () => Result): Result {
  const before = { last, input };
  try {
    return run();
  } finally {
    ({ last, input } = before);
  }
}
