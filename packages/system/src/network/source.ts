/**
 * An IPv4 address, or the first 64 bits of an IPv6 address, because one machine may have all addresses with
 * these bits.
 */
export function sourceOf(address: string): string {
  if (address.includes(".")) return address;
  const [head = [], tail = []] = address.split("::").map((part) => (part === "" ? [] : part.split(":")));
  const zeroes = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return [...head, ...zeroes, ...tail].slice(0, 4).join(":");
}
