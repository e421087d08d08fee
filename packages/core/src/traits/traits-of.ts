import { isKeyValue } from "../key-value/key-value.ts";
import { needsOwnRequest } from "../key-value/refusal.ts";
import { storeTraits } from "../key-value/traits.ts";
import { retryMillisOf } from "../service/collections/errors.ts";
import { COLLECTIONS_TRAITS } from "../service/collections/traits.ts";
import { kindOfCall } from "../service/interface/call-kind.ts";
import type { Service } from "../service/interface/service.ts";
import type { ServiceTraits } from "../service/interface/service-traits.ts";
import { isTemporary } from "./temporary-outcome.ts";

/**
 * Selects a service's traits by its id and its state. They are no member of `Service`, because every
 * wrapper would have to forward it.
 */
export function traitsOf(service: Service): ServiceTraits {
  const usual: ServiceTraits = {
    clock: "agreed",
    kindOf: kindOfCall,
    isData: () => true,
    countsLoneEvents: true,
    // Refusals are recognised in every service, which may contain the store or collections.
    isTemporary,
    needsOwnRequest,
    retryMillisOf,
  };
  if (isKeyValue(service)) return { ...usual, ...storeTraits(service) };
  return service.state.background === undefined ? usual : { ...usual, ...COLLECTIONS_TRAITS };
}
