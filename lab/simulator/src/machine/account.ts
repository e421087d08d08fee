import { MESSAGES } from "@destiny/protocols/frames";
import type { Occupancy } from "./processors.ts";

/** The kinds of work to which processor time is booked. */
export const Activity = {
  Receive: 0,
  Send: 1,
  Certify: 2,
  Combine: 3,
  Execute: 4,
  Clients: 5,
  Own: 6,
} as const;
export type Activity = (typeof Activity)[keyof typeof Activity];

/**
 * The work that one machine has done: microseconds by {@link Activity}, and bytes and messages by
 * `MessageKind`.
 */
export class Account {
  readonly cpu: Float64Array = new Float64Array(Object.keys(Activity).length);
  readonly sentBytes: Float64Array = new Float64Array(MESSAGES.length);
  readonly sentMessages: Float64Array = new Float64Array(MESSAGES.length);
  loop: Occupancy = { busy: 0, waited: 0, jobs: 0 };
  workers: Occupancy = { busy: 0, waited: 0, jobs: 0 };
  /** The occupancy of the busiest lane. */
  lane: Occupancy = { busy: 0, waited: 0, jobs: 0 };

  /** The difference between this account and an earlier one. */
  since(earlier: Account): Account {
    const difference = new Account();
    for (const name of ["cpu", "sentBytes", "sentMessages"] as const) {
      this[name].forEach((value, index) => {
        difference[name][index] = value - (earlier[name][index] ?? 0);
      });
    }
    for (const name of ["loop", "workers", "lane"] as const) {
      difference[name] = subtract(this[name], earlier[name]);
    }
    return difference;
  }
}

function subtract(a: Occupancy, b: Occupancy): Occupancy {
  return { busy: a.busy - b.busy, waited: a.waited - b.waited, jobs: a.jobs - b.jobs };
}
