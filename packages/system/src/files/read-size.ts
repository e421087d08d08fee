const PREFIXES = "kmgtp";
/** A lone `m` is no unit, because Kubernetes reads it as a thousandth of a byte. */
const SIZE = /^(\d+(?:\.\d+)?(?:e\+?\d+)?)\s*(?!(?-i:m)$)(?:([kmgtp])(i)?)?(b)?$/i;

/** `bytes` is NaN unless the text is a size. */
export interface ReadSize {
  readonly bytes: number;
  readonly hasUnit: boolean;
}

/**
 * Reads a size such as `500MB`, `1.5G`, `2 GiB`, `8Gi` or `2e9`. A unit counts in powers of 1,024 if it has an
 * `i`, and otherwise of 1,000.
 */
export function readSize(text: string): ReadSize {
  const [, number, prefix, binary, unit] = SIZE.exec(text.trim()) ?? [];
  const power = prefix === undefined ? 0 : PREFIXES.indexOf(prefix.toLowerCase()) + 1;
  const bytes = Number(number) * (binary === undefined ? 1_000 : 1_024) ** power;
  const hasUnit = (prefix ?? unit) !== undefined;
  return { bytes: hasUnit || Number.isInteger(bytes) ? Math.round(bytes) : Number.NaN, hasUnit };
}
