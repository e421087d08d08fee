import { INTL_TEXT } from "../../../determinism/guard/determinism-guard.ts";
import { violation } from "../../../determinism/guard/violations.ts";
import { hasNode26 } from "../../../determinism/portable/language-level.ts";
import { inScope } from "../../../program/command-scope.ts";
import { currentLoading, isReadByOwnFile } from "../../loading.ts";
import { countSizeSteps } from "../../metering/counting.ts";
import { type Members, membersNamed } from "./unlisted.ts";

const CLASSES =
  "Collator DateTimeFormat DisplayNames ListFormat NumberFormat PluralRules RelativeTimeFormat Segmenter";
const METHODS = "formatToParts formatRange formatRangeToParts of resolvedOptions segment select selectRange";
const VIOLATION_STEPS = 2_000;

function refuse(): never {
  throw violation(INTL_TEXT);
}

/** An `Intl` without the machine's data. A module can create formatters while it loads, and nobody can use them. */
export function intlObject(): Members {
  const classes = membersNamed(CLASSES, () => {
    function Formatter(): object {
      // This fails a call. A thrown error would make libraries cache that a time zone is unknown.
      violation(INTL_TEXT);
      countSizeSteps(VIOLATION_STEPS);
      return Object.create((new.target ?? Formatter).prototype);
    }
    Object.assign(
      Formatter.prototype,
      membersNamed(METHODS, () => refuse),
    );
    for (const name of ["format", "compare"])
      Object.defineProperty(Formatter.prototype, name, { get: () => refuse, configurable: true });
    return Object.assign(Formatter, { supportedLocalesOf: refuse });
  });
  // A bound class has no `prototype`. `@js-temporal/polyfill` would patch that, and no module may change a built-in.
  if (hasNode26()) classes["DurationFormat"] = (classes["NumberFormat"] as () => object).bind(undefined);
  return { ...classes, ...membersNamed("Locale getCanonicalLocales supportedValuesOf", () => refuse) };
}

/**
 * Makes the guarded methods that depend on the locale behave as in a call, also while a module loads. Packages probe
 * the `toLocale` methods then, and get the result of the method without `Locale` in its name.
 */
export function guardLocaleAlways(): void {
  for (const type of [String, Date, Number, BigInt, Array]) {
    const prototype = Object(type.prototype);
    const dependent = type === Date ? /Locale|^to(Time)?String$/ : /locale/i;
    for (const name of Object.getOwnPropertyNames(prototype).filter((each) => dependent.test(each))) {
      const guarded = prototype[name];
      prototype[name] = function (this: unknown) {
        const isProbe = name.startsWith("toLocale") && currentLoading() !== undefined && !isReadByOwnFile();
        return isProbe
          ? prototype[name.replace("Locale", "")].call(this)
          : inScope("guarded service", () => guarded.call(this));
      };
    }
  }
}
