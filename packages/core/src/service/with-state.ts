import type { PagedState, Service } from "./service.ts";

/** A service with the functions of another, and with a state that wraps the other's state. */
export function withState(service: Service, state: PagedState): Service {
  return {
    ...(service.id !== undefined && { id: service.id }),
    ...(service.describe !== undefined && { describe: service.describe.bind(service) }),
    ...(service.mayReadEvents && { mayReadEvents: service.mayReadEvents.bind(service) }),
    apply: (operation, invocation) => service.apply(operation, invocation),
    query: (question, invocation) => service.query(question, invocation),
    state,
  };
}
