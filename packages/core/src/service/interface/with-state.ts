import type { PagedState, Service } from "./service.ts";

/** Returns a service that forwards all calls to `service`, but has `state` as its state. */
export function withState(service: Service, state: PagedState): Service {
  return {
    ...(service.id !== undefined && { id: service.id }),
    ...(service.describe !== undefined && { describe: service.describe.bind(service) }),
    ...(service.mayReadEvents && { mayReadEvents: service.mayReadEvents.bind(service) }),
    ...(service.recurring !== undefined && { recurring: service.recurring }),
    apply: service.apply.bind(service),
    query: service.query.bind(service),
    state,
  };
}
