/**
 * Throws `RangeError` unless `options` is undefined or an object with known names only. Ignoring an unknown
 * option is dangerous: a misspelt condition, for example, would make a write unconditional.
 */
export function checkOptionNames(options: unknown, known: Readonly<Record<string, true>>): void {
  if (options === undefined) return;
  if (Object.prototype.toString.call(options) !== "[object Object]") {
    throw new RangeError(`the options must be an object with any of ${Object.keys(known).join(", ")}`);
  }
  const given = options as Readonly<Record<string, unknown>>;
  for (const name in given) {
    if (Object.hasOwn(known, name) || given[name] === undefined) continue;
    throw new RangeError(`there is no option "${name}", only ${Object.keys(known).join(", ")}`);
  }
}
