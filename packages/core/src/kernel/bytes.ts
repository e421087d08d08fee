/** Negative, zero or positive, as `a` is before, equal to or after `b` in the order of bytes. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const common = Math.min(a.length, b.length);
  for (let i = 0; i < common; i += 1) if (a[i] !== b[i]) return (a[i] as number) - (b[i] as number);
  return a.length - b.length;
}

/** A new array with the bytes of `a` and then those of `b`. */
export function joinBytes(a: Uint8Array, b: ArrayLike<number>): Uint8Array {
  const joined = new Uint8Array(a.length + b.length);
  joined.set(a);
  joined.set(b, a.length);
  return joined;
}
