import { Shares } from "@destiny/core/kernel/fair-share";
import { sourceOf } from "@destiny/system/network/source";

/**
 * Shares a resource, such as places for streams, among the callers' addresses, because users of a gateway
 * have no keys.
 */
export class AddressShares extends Shares {
  constructor(perAddressMax: number) {
    super(perAddressMax, sourceOf);
  }
}
