import { checkOptionNames } from "../../kernel/options.ts";
import { countKeys } from "./checked-data.ts";
import { countsSizes } from "./function-guard.ts";

/** As `checkOptionNames`, in a call. Options that are refused may be a client's object of any size. */
export function checkOptions(
  options: unknown,
  known: Readonly<Record<string, true>>,
  errorOf: (message: string) => Error,
): void {
  checkOptionNames(options, known, (message) => {
    if (countsSizes() && Object.prototype.toString.call(options) === "[object Object]")
      countKeys(Object.keys(options as object));
    return errorOf(message);
  });
}
