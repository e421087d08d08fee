// Sets of code points.

/** Ascending bounds: the first member of a range, then the first code point behind that range, and so on. */
export type CodePoints = readonly number[];

const END = 0x11_0000;

/** The number of bounds that are at most `code`. It is odd for a member. */
export function rankOf(bounds: readonly number[], code: number): number {
  let low = 0;
  for (let high = bounds.length; low < high;) {
    const middle = (low + high) >> 1;
    if ((bounds[middle] as number) <= code) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** `keeps` decides from whether a code point is in each of the sets. It must refuse one that is in neither. */
function combine(
  one: CodePoints,
  other: CodePoints,
  keeps: (one: number, other: number) => number,
): CodePoints {
  const bounds: number[] = [];
  for (let at = 0, otherAt = 0; at < one.length || otherAt < other.length;) {
    const code = Math.min(one[at] ?? END, other[otherAt] ?? END);
    if (one[at] === code) at += 1;
    if (other[otherAt] === code) otherAt += 1;
    if (keeps(at & 1, otherAt & 1) !== (bounds.length & 1)) bounds.push(code);
  }
  return bounds;
}

/** Joins halves, so that many small sets take no quadratic time. */
export function union(sets: readonly CodePoints[]): CodePoints {
  if (sets.length <= 1) return sets[0] ?? [];
  const half = sets.length >> 1;
  return combine(union(sets.slice(0, half)), union(sets.slice(half)), (one, other) => one | other);
}

export function difference(set: CodePoints, removed: CodePoints): CodePoints {
  return combine(set, removed, (one, other) => one & ~other);
}

export function complement(set: CodePoints): CodePoints {
  return difference([0, END], set);
}

/** A class of a pattern with these members. With `isUnicode`, the pattern must have the flag `u`. */
export function classOf(set: CodePoints, isUnicode: boolean): string {
  const escaped = (code: number): string =>
    isUnicode ? `\\u{${code.toString(16)}}` : `\\u${code.toString(16).padStart(4, "0")}`;
  const bounds = isUnicode ? set : difference(set, [0x1_0000, END]);
  let ranges = "";
  for (let at = 0; at < bounds.length; at += 2)
    ranges += `${escaped(bounds[at] as number)}-${escaped((bounds[at + 1] as number) - 1)}`;
  return `[${ranges}]`;
}
