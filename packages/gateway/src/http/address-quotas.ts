import { Quotas } from "@destiny/core/kernel/quotas";
import { sourceOf } from "@destiny/system/network/source";

/**
 * Divides a resource, such as places for streams, among the callers' addresses, because users of a gateway
 * have no keys.
 */
export class AddressQuotas extends Quotas {
  constructor(perAddressMax: number) {
    super(perAddressMax, sourceOf);
  }
}
