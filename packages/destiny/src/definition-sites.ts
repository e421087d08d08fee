/** For each service, an error with the stack of its definition, in which `testService` finds the service's file. */
export const DEFINITION_SITES: WeakMap<object, Error> = new WeakMap();
