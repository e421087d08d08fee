const PREFIXES = "kmgtp";
const SIZE = /^\+?((?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)\s*(?:([kmgtp])(i)?)?(b|bytes?)?$/i;
const LONG_PREFIX = /kilo|mega|giga|tera|peta|[kmgtp][ie]bi/i;
const GROUPED_DIGITS = /^\d{1,3}(?:(?:[\s_']\d{3})+|(?:,\d{3}){2,})(?!\d)/;

/** A size, or why a text is ambiguous. `bytes` is NaN unless the text is a size. */
export interface ReadSize {
  readonly bytes: number;
  readonly hasUnit: boolean;
  readonly doubt?: string;
}

/**
 * Reads a size as people and Kubernetes write it: `500MB`, `2 GiB`, `8Gi`, `1,5G`, `2e9`. A unit counts in
 * powers of 1,024 if it has an `i`, and otherwise of 1,000.
 */
export function readSize(typed: string): ReadSize {
  const text = typed
    .trim()
    .replace(GROUPED_DIGITS, (digits) => digits.replaceAll(/\D/g, ""))
    .replace(LONG_PREFIX, (word) => `${word[0]}${/bi$/i.test(word) ? "i" : ""}`);
  const doubt = doubtAbout(text);
  if (doubt !== undefined) return { bytes: Number.NaN, hasUnit: false, doubt };
  const [, number, prefix, binary, unit] = SIZE.exec(text.replace(",", ".")) ?? [];
  const power = prefix === undefined ? 0 : PREFIXES.indexOf(prefix.toLowerCase()) + 1;
  const bytes = Number(number) * (binary === undefined ? 1_000 : 1_024) ** power;
  const hasUnit = (prefix ?? unit) !== undefined;
  return { bytes: hasUnit || /^\+?\d+$|e/i.test(text) ? Math.round(bytes) : Number.NaN, hasUnit };
}

function doubtAbout(text: string): string | undefined {
  if (/\d,\d{3}(?!\d)/.test(text))
    return "The comma may separate thousands or decimals: leave it out, or write a point.";
  return /\d\s*m$/.test(text) ? "To Kubernetes, m is a thousandth of a byte: write M or Mi." : undefined;
}
