import type { Rules } from "../../kernel/rules.ts";
import { retryMillisOf } from "../collections/errors.ts";
import { COLLECTIONS_TRAITS } from "../collections/traits.ts";
import { needsOwnRequest } from "../key-value/refusal.ts";
import { storeTraits } from "../key-value/traits.ts";
import { isKeyValue } from "../key-value.ts";
import type { Service } from "../service.ts";
import { kindOfCall } from "./call-kind.ts";
import type { ServiceTraits } from "./service-traits.ts";
import { isTemporary } from "./temporary-outcome.ts";

/**
 * Selects a service's traits by its id and its state. They are no member of `Service`, because wrappers
 * that were written for released versions would not forward it.
 */
export function traitsOf(service: Service, rules: Rules): ServiceTraits {
  const usual: ServiceTraits = {
    clock: "agreed",
    kindOf: kindOfCall,
    hasPureQueries: rules.plainReferences,
    hasBackgroundWork: false,
    isData: () => true,
    countsLoneEvents: true,
    // Refusals are recognised in every service, which may contain the store or collections.
    isTemporary,
    needsOwnRequest,
    retryMillisOf: rules.largeCollections ? retryMillisOf : () => undefined,
  };
  if (isKeyValue(service)) return { ...usual, ...storeTraits(service, rules) };
  return service.state.background === undefined ? usual : { ...usual, ...COLLECTIONS_TRAITS };
}
