import type { QuerySource } from "../reads/state-queries.ts";
import type { Replica } from "../replica.ts";

/** The methods of a replica that a driver calls. Tests substitute other implementations. */
export type Driven = Pick<
  Replica,
  | "checks"
  | "receive"
  | "submit"
  | "reassign"
  | "expire"
  | "complete"
  | "restore"
  | "recover"
  | "start"
  | "announce"
> &
  Partial<
    Pick<Replica, "admits" | "onLinkDown" | "inquire" | "reads" | "queries" | "sayReady" | "submitAll">
  >;

/**
 * A replica's queries of its state, with each change passed through the driver's `step`; null if it answers
 * none.
 */
export function drivenQueries(
  { queries }: Pick<Driven, "queries">,
  step: (event: () => void) => void,
): QuerySource | null {
  if (queries === undefined) return null;
  const polls = queries.unanimous?.polls;
  return {
    admits: (caller) => queries.admits(caller),
    hasReached: (position) => queries.hasReached(position),
    open: (query) => step(() => queries.open(query)),
    cancel: (query) => step(() => queries.cancel(query)),
    polls: polls && {
      start: (done) => step(() => polls.start(done)),
      awaitedRuns: () => polls.awaitedRuns(),
    },
  };
}
