import type { ServiceTraits } from "../interface/service-traits.ts";

const COLON = 0x3a;
const NUMBER_SIGN = 0x23;

/**
 * The collection of the entry with this name; undefined for other records. A collection's name is followed by a colon
 * in its entries, and by a number sign elsewhere.
 */
export function collectionOfRow(name: Uint8Array): Uint8Array | undefined {
  const end = name.findIndex((byte) => byte === COLON || byte === NUMBER_SIGN);
  return name[end] === COLON ? name.subarray(0, end) : undefined;
}

/** The traits in which a service with collections differs from other services. */
export const COLLECTIONS_TRAITS: Partial<ServiceTraits> = {
  isData: (key) => collectionOfRow(key) !== undefined,
};
