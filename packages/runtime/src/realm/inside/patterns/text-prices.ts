// The prices of replacements, and of `replace` and `split` with a plain text as the pattern.
import { countSizeSteps } from "../../metering/counting.ts";
import { numeric, printed } from "../prices/operators.ts";
import { STEPS } from "../prices/sizes.ts";
import { searchSteps } from "../prices/text-prices.ts";

/** A part of a text, as an item of a list. */
export const PIECE_STEPS = 12;
/** For each character of a text that is searched. */
const SEARCH_STEPS_MAX = 1.5;
const CALLBACK_STEPS = 15;
/** V8 finds a text up to this length in linear time. */
const LINEAR_SOUGHT_MAX = 250;

/** Converts as a built-in does. The built-in then gets the result, so a service's `toString` runs once. */
export function textOf(value: unknown): string {
  if (typeof value === "string") return value;
  const text = `${printed(value)}`;
  countSizeSteps(text.length * STEPS.character);
  return text;
}

/** The most pieces that `split` may return. */
export function limitOf(given: unknown): number {
  return (given === undefined ? -1 : +(numeric(given) as number)) >>> 0;
}

/** The second argument of `replace`. */
export class Replacement {
  /** What the built-in gets. A function charges for its own results. */
  readonly value: string | ((...args: unknown[]) => string);
  readonly #fixedSteps: number = CALLBACK_STEPS;
  readonly #groups: number = 0;
  readonly #contexts: number = 0;

  constructor(given: unknown) {
    if (typeof given === "function") {
      this.value = (...args) => {
        const text = `${printed(given(...args))}`;
        countSizeSteps(text.length * STEPS.character);
        return text;
      };
      return;
    }
    const template = textOf(given);
    this.value = template;
    this.#fixedSteps = template.length * STEPS.character;
    countSizeSteps(template.length / 16);
    for (let at = template.indexOf("$"); at >= 0; at = template.indexOf("$", at + 2)) {
      const sign = template[at + 1];
      countSizeSteps(3);
      // V8 searches the rest of the template for the end of a name.
      this.#fixedSteps += PIECE_STEPS + (sign === "<" ? template.length / 16 : 0);
      if (sign === "`" || sign === "'") this.#contexts += 1;
      else this.#groups += 1;
    }
  }

  /** The steps for one match in `text`, whose longest group has this length. */
  steps(text: string, groupLength: number): number {
    return this.#fixedSteps + (this.#groups * groupLength + this.#contexts * text.length) * STEPS.character;
  }
}

/** Charges for a search, and `steps` for each of the first `countMax` occurrences. Returns by how many steps the search has stayed below its highest price. */
export function chargeOccurrences(text: string, sought: string, countMax: number, steps: number): number {
  if (sought === "") {
    countSizeSteps(Math.min(text.length + 1, countMax) * steps);
    return 0;
  }
  const comparisons =
    sought.length > LINEAR_SOUGHT_MAX ? Math.max(0, text.length - sought.length) * sought.length : 0;
  countSizeSteps(comparisons / 16);
  let end = 0;
  for (let count = 0; count < countMax && end >= 0; count += 1) {
    const at = text.indexOf(sought, end);
    end = at < 0 ? -1 : at + sought.length;
    if (at >= 0) countSizeSteps(steps);
  }
  // The built-in searches again.
  const most = Math.floor(SEARCH_STEPS_MAX * text.length);
  const searched = Math.min(most, Math.ceil(2 * searchSteps(text, sought, 0, end < 0 ? text.length : end)));
  countSizeSteps(searched);
  return most - searched;
}
