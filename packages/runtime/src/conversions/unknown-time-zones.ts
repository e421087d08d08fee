import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { readTimeZones } from "../determinism/portable/time-zones.ts";

/** Names the recurring commands of a version whose time zones the pinned rules lack. */
export function unknownTimeZones({ name: service, recurring = [] }: ServiceVersion): string[] {
  return recurring
    .filter(({ timeZone }) => readTimeZones()(timeZone) === undefined)
    .map(
      ({ name, timeZone }) =>
        `recurring.${name} of ${service}: there is no time zone "${timeZone}". ` +
        'Write a name from the IANA database, such as "Europe/Berlin" or "UTC"',
    );
}
