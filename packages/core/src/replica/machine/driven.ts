import type { QuerySource } from "../reads/gateway/state-queries.ts";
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
  Partial<Pick<Replica, "admits" | "onLinkDown" | "inquire" | "reads" | "sayReady" | "submitAll">>;

/**
 * A replica's queries of its state, with each change passed through the driver's `step`; null if it answers
 * none.
 */
export function drivenQueries(
  { reads }: Pick<Driven, "reads">,
  step: (event: () => void) => void,
): QuerySource | null {
  if (reads === undefined) return null;
  const { served, queries } = reads;
  const polls = reads.unanimous?.polls;
  return {
    admits: (caller) => served.admits(caller),
    hasReached: (position) => served.hasReached(position),
    open: (query) => step(() => queries.open(query)),
    cancel: (query) => step(() => queries.cancel(query)),
    polls: polls && {
      start: (done) => step(() => polls.start(done)),
      awaitedRuns: () => polls.awaitedRuns(),
    },
  };
}
