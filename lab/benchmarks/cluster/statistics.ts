export function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}

/** The median; NaN if there are no values. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length / 2;
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle) - 1] ?? Number.NaN)) / 2;
}

/** Rounds to three significant digits. */
export function rounded(value: number): number {
  return Number(value.toPrecision(3));
}

/** Three significant digits, with commas between thousands; empty for NaN. */
export function numberText(value: number): string {
  return Number.isNaN(value) ? "" : value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
}

/** The largest of any number of values; NaN if there are none. */
export function largest(values: readonly number[]): number {
  return values.reduce((most, value) => Math.max(most, value), values[0] ?? Number.NaN);
}

/** The quotient of two medians as a table shows them, so that a reader gets the same; empty if one is missing. */
export function ratioText(values: readonly number[], others: readonly number[]): string {
  const ratio = rounded(median(values)) / rounded(median(others));
  return Number.isFinite(ratio) ? ratio.toFixed(2) : "";
}

export async function millisOf(work: () => PromiseLike<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return performance.now() - start;
}
