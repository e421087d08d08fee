import type { Contract } from "@destiny/core/service/versions/contract";
import { convertForward, routeOf, routeWithoutVersion } from "@destiny/core/service/versions/routes";
import { DestinyError } from "./errors.ts";

/** One event of a service. `Events` has the data of the events by their type. */
export type EmittedEvent<Events = Readonly<Record<string, unknown>>> = {
  readonly [Type in keyof Events & string]: {
    readonly type: Type;
    readonly data: Events[Type];
    /** Names this event. Store it with the event's effects, and pass it as `after` to continue. */
    readonly cursor: string;
    /**
     * The version of the service that has emitted the event; undefined if it is stored without one. Not enumerable,
     * so JSON leaves it out.
     */
    readonly version?: string | undefined;
  };
}[keyof Events & string];

/**
 * An event as a definition's version has it. `version` is the version that has emitted the event, if that is
 * known. Throws a {@link DestinyError} if the definition does not say how to read the event.
 */
export function inVersionOf(
  contract: Contract,
  event: EmittedEvent,
  version: string | undefined,
  oldestReader?: string,
): EmittedEvent {
  if (version === contract.version) return event;
  // Only versions that are edited in place name an oldest reader, and their numbers are consecutive.
  const own = Number(contract.version);
  if (Number(oldestReader) <= own && own < Number(version)) return event;
  const { type, data, cursor } = event;
  const route =
    version === undefined
      ? routeWithoutVersion(contract, "events", type)
      : routeOf(contract, "events", version, type);
  if (route !== null)
    return route.steps.length === 0 ? event : { type: route.name, data: convertForward(route, data), cursor };
  const [origin, advice] =
    version === undefined
      ? ["without a version", "Name the version of such events in the option unversioned"]
      : [`of version ${version}`, "Read on with a definition that knows that version"];
  throw new DestinyError(
    "OTHER_VERSION",
    `version ${contract.version} of ${contract.name} cannot read the event ${JSON.stringify(type)} ${origin}. ` +
      `${advice}, or skip the event with { after: error.cursor }`,
    { versions: { client: contract.version, service: version ?? null }, cursor },
  );
}
