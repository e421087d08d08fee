// The reads beside pages of events that would reveal an event with readers (docs/design.md#readers).

import type { Digest } from "../../../kernel/ids.ts";
import { isUserOrOrganisation } from "../../../wire/clients/user-id.ts";
import { HISTORY_TOPICS, type ReadSource } from "../../base/read-source.ts";
import { type ClientPolicy, isTrustedReader } from "../clients/client-policy.ts";
import type { EventLog } from "./event-log.ts";

/** A proof of an entry was refused, because the entry's page of the state tree may also hold events. */
export class RestrictedProofError extends Error {
  override readonly name = "RestrictedProofError";
}

/** Returns the key. Throws {@link RestrictedProofError} once an event has named its readers. */
export function provable(key: Uint8Array, log: Pick<EventLog, "hasRestricted">): Uint8Array {
  if (log.hasRestricted) throw new RestrictedProofError();
  return key;
}

/**
 * Lets only administrators and auditors read the history if it is closed, or once an event has named its
 * readers: whoever executes the commands gets all events. Returns the sources of other topics unchanged.
 */
export function restrictHistory(
  source: ReadSource,
  log: Pick<EventLog, "hasRestricted">,
  policy: ClientPolicy,
  administrators: readonly Digest[] = [],
): ReadSource {
  if (!HISTORY_TOPICS.includes(source.topic)) return source;
  return {
    topic: source.topic,
    isUncertified: source.isUncertified,
    allows: (client, request) => {
      if (isTrustedReader(policy, client)) return true;
      // The history would show a user all that roles hide.
      if (policy.history?.isClosed || isUserOrOrganisation(client)) return false;
      return (!log.hasRestricted || administrators.includes(client)) && source.allows(client, request);
    },
    resolve: (request) => source.resolve(request),
    answer: (question) => source.answer(question),
    effort: (question) => source.effort?.(question) ?? 0,
  };
}
