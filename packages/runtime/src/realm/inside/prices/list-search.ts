// `includes` and `indexOf` of a plain list are charged for the comparisons up to their match.
import { isSlowList } from "./iteration.ts";
import { read } from "./joined-texts.ts";
import { equality } from "./operators.ts";
import { type BuiltIn, chargeSize } from "./sizes.ts";

const LONG_TEXT = 48;
const { includes, indexOf } = Array.prototype;

/** Whether {@link positionIn} can stand in for a call. `includes` and `indexOf` differ only for `undefined` and `NaN`. */
export function isSearchedDirectly(
  builtIn: BuiltIn,
  list: unknown,
  [sought, from]: unknown[],
): list is unknown[] {
  if ((builtIn !== includes && builtIn !== indexOf) || isSlowList(list)) return false;
  const isPlain = Object.getPrototypeOf(list) === Array.prototype && (list as unknown[]).length <= 0x10_0000;
  const isConverted = from === undefined || typeof from === "number";
  return (
    isPlain && isConverted && sought !== undefined && typeof sought !== "bigint" && !Number.isNaN(sought)
  );
}

/** As `indexOf`. */
export function positionIn(list: unknown[], sought: unknown, from: number): number {
  if (typeof sought === "string") return positionOfText(list, sought, from);
  const { length } = list;
  const at = indexOf.call(list, sought, from);
  chargeSize(0.25 * ((at < 0 ? length : at) - from));
  return at;
}

function positionOfText(list: unknown[], sought: string, from: number): number {
  const { length } = list;
  let alike = 0;
  let at = from;
  for (; at < length; at += 1) {
    const item = list[at];
    if (typeof item !== "string" || item.length !== sought.length) continue;
    alike += 1;
    if (alike === 1) read(sought);
    if (isEqualText(item, sought)) break;
  }
  chargeSize(Math.floor((at - from) / 2 + (sought.length < LONG_TEXT ? 0.5 : 1.5) * alike));
  return at < length ? at : -1;
}

/** For texts of one length, most of which differ in their first character. */
function isEqualText(item: string, sought: string): boolean {
  if (item.length < LONG_TEXT) return item === sought;
  if (read(item).charCodeAt(0) !== sought.charCodeAt(0)) return false;
  equality(item, sought);
  return item === sought;
}
