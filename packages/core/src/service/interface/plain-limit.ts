import { ConfigurationError } from "../../kernel/configuration-error.ts";
import { TEXT_BYTES_MAX } from "../values/json-writer.ts";
import type { PagedState } from "./service.ts";

/** These limits decide results, so a change needs a feature level. */
export const PLAIN_LIMITS = {
  /** The size of a state that is serialized as a whole at each checkpoint: 64 MiB. */
  bytes: 67_108_864,
  /** Scheduled commands may exceed the limit by these bytes, so that they run in time. */
  scheduledExcess: 8_388_608,
} as const;

/** What to do about a plain state that is too large. */
export const PLAIN_REMEDY = "move the state into collections with an upgrade";

/**
 * The limit of a state that has this size when the limit begins to apply. A large state may double, but goes at
 * most half of the way to the longest text, beyond which a state takes too much memory and time. The rest is a margin,
 * because growth is counted only approximately.
 */
export function plainLimitFor(bytes: number): number {
  return Math.max(PLAIN_LIMITS.bytes, bytes, Math.min(2 * bytes, Math.floor((bytes + TEXT_BYTES_MAX) / 2)));
}

/** Throws a {@link ConfigurationError} if a service without collections begins above the limit. */
export function checkFirstSize(name: string, state: PagedState): void {
  if (state.moveInto !== undefined) return;
  let bytes = 0;
  for (let index = 0; index < state.pageCount; index += 1) bytes += state.page(index).length;
  if (bytes <= PLAIN_LIMITS.bytes) return;
  throw new ConfigurationError(
    `the first state of the service "${name}" has ${bytes} bytes, and a plain state may have ${PLAIN_LIMITS.bytes}: keep the data in collections`,
  );
}
