import type { Digest } from "../../kernel/ids.ts";

/**
 * The path of a key in the state tree: the key's digest, with its first four bits replaced by the low four
 * bits of the key's first byte. That byte names the part of the state, so each part has its own subtree.
 */
export function pathOf(key: Uint8Array, digest: Digest): Digest {
  const first = (partOf(key) << 4) | (digest.charCodeAt(0) & 0x0f);
  return String.fromCharCode(first) + digest.slice(1);
}

/** The first four bits of a key's path, which select a cell of the root. */
export function partOf(key: Uint8Array): number {
  return (key[0] ?? 0) & 0x0f;
}
