import { nearest } from "./nearest.ts";

/** The names of all members of a type of options. The compiler refuses a list that lacks a member. */
export type OptionNames<Options> = Readonly<Record<Options extends unknown ? keyof Options : never, true>>;

/** A client may choose an option's name, so a message shows only the beginning of a long name. */
const NAME_SHOWN_MAX = 60;

/**
 * Throws unless `options` is undefined or an object with known names only. Ignoring an unknown option is
 * dangerous: a misspelt condition, for example, would make a write unconditional. `errorOf` makes the error
 * from the message. Replies of services contain these messages, so changing one needs a new feature level.
 */
export function checkOptionNames(
  options: unknown,
  known: Readonly<Record<string, true>>,
  errorOf: (message: string) => Error = (message) => new RangeError(message),
): void {
  if (options === undefined) return;
  if (Object.prototype.toString.call(options) !== "[object Object]")
    throw errorOf(`the options must be an object with any of ${Object.keys(known).join(", ")}`);
  const given = options as Readonly<Record<string, unknown>>;
  for (const name in given) {
    if (Object.hasOwn(known, name) || given[name] === undefined) continue;
    const names = Object.keys(known);
    const meant = nearest(name, names);
    const hint = meant === undefined ? "" : ` (did you mean "${meant}"?)`;
    throw errorOf(`there is no option "${name.slice(0, NAME_SHOWN_MAX)}"${hint}, only ${names.join(", ")}`);
  }
}
