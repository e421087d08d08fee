import type { ServiceTraits } from "../interface/service-traits.ts";

const COLON = 0x3a;
const NUMBER_SIGN = 0x23;

/** The traits in which a service with collections differs from other services. */
export const COLLECTIONS_TRAITS: Partial<ServiceTraits> = {
  // A collection's name is followed by a colon in its entries, and by a number sign in other records.
  isData: (key) => key.find((byte) => byte === COLON || byte === NUMBER_SIGN) === COLON,
};
