/**
 * The smallest stride of at least `places * part` that is coprime to `places`. Repeated steps of that stride
 * visit every position of a ring of `places` positions. Requires 0 < `part` <= 1.
 */
export function strideOf(places: number, part: number): number {
  let stride = Math.ceil(places * part);
  while (greatestCommonDivisor(stride, places) > 1) stride += 1;
  return stride;
}

function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestCommonDivisor(b, a % b);
}
