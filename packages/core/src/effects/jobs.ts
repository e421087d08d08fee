import type { Ticket } from "../kernel/ids.ts";
import type { Claim } from "../wire/claim.ts";
import { endCombining, type ShareSource } from "./combining.ts";
import type { JobResult, Share } from "./effects.ts";
import type { Port } from "./port.ts";

type Continuation = (result: JobResult) => void;

/**
 * The pending `certify` and `combine` jobs of one port, each with the callback for its result. A job gets a
 * ticket and goes through the port to the driver. The driver returns the result in a later event, which the
 * owner passes to `complete`. The number of pending jobs is bounded only by the owner.
 */
export class Jobs {
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  /** Created with the first job, because a process may hold tens of thousands of idle instances. */
  #continuations: Map<Ticket, { readonly claim: Claim; readonly resume: Continuation }> | null = null;
  #nextTicket: Ticket = 1;

  constructor(port: Port) {
    this.#port = port;
  }

  certify(claim: Claim, then: Continuation): void {
    this.#port.certify(this.#registerContinuation(claim, then), claim);
  }

  /**
   * Combines shares, and leaves the senders of invalid shares to `then`. {@link combineFrom} handles them.
   */
  combine(claim: Claim, shares: readonly Share[], then: Continuation): void {
    this.#port.combine(this.#registerContinuation(claim, then), claim, shares);
  }

  /**
   * Combines `shares` of `source`. The senders of invalid shares are reported, and `source` leaves them out
   * from then on. `then` gets the certificate's aggregate, or null if too few shares were valid: a caller
   * that still needs the certificate then tries again.
   */
  combineFrom(
    source: ShareSource,
    claim: Claim,
    shares: readonly Share[],
    then: (aggregate: Uint8Array | null) => void,
  ): void {
    this.combine(claim, shares, (result) => then(endCombining(result, source, this.#port)));
  }

  /** The claim of a pending job; undefined for an unknown ticket. */
  claimOf(ticket: Ticket): Claim | undefined {
    return this.#continuations?.get(ticket)?.claim;
  }

  /** Passes the result to the job's callback. An unknown ticket is ignored. */
  complete(ticket: Ticket, result: JobResult): void {
    const job = this.#continuations?.get(ticket);
    this.#continuations?.delete(ticket);
    job?.resume(result);
  }

  #registerContinuation(claim: Claim, resume: Continuation): Ticket {
    const ticket = this.#nextTicket;
    this.#nextTicket += 1;
    this.#continuations ??= new Map();
    this.#continuations.set(ticket, { claim, resume });
    return ticket;
  }
}
