import type { Digest } from "../../../kernel/ids.ts";
import type { User } from "../../../wire/clients/user-id.ts";
import { CallerPart, observedUser } from "./caller-reads.ts";
import { type InvocationOptions, NO_OCCASION, nameOfCaller, type Occasion } from "./occasion.ts";

/**
 * All that an operation can learn beside the service's state. Each getter records what it gives out, so that no
 * member of an invocation can read without a record (docs/design.md#live-queries).
 */
export class Surroundings {
  /** The `CallerPart`s that the operation has read. They are complete only for a query outside the order. */
  callerReads = 0;
  /** Whether the operation has got {@link replica}. */
  hasReadReplica = false;
  /** What stays the same during an epoch. */
  readonly settings: Pick<InvocationOptions, "hash" | "parameters">;
  readonly #options: InvocationOptions;
  #occasion: Occasion = NO_OCCASION;

  constructor(options: InvocationOptions) {
    this.settings = options;
    this.#options = options;
  }

  begin(occasion: Occasion): void {
    this.#occasion = occasion;
    this.callerReads = 0;
    this.hasReadReplica = false;
  }

  /** The circumstances that are equal for all queries outside the order. */
  get occasion(): Omit<Occasion, "caller" | "user" | "key"> {
    return this.#occasion;
  }

  /** The replicated data beside the service's state. A query that gets it depends on every entry of the order. */
  get replica(): Omit<InvocationOptions, "clientPolicy"> {
    this.hasReadReplica = true;
    return this.#options;
  }

  /** Only an epoch's beginning sets it. */
  get restoreMark(): number {
    return this.#options.events?.restoreMark ?? 0;
  }

  get caller(): Digest {
    this.callerReads |= CallerPart.Id;
    return this.#occasion.caller;
  }

  get clientName(): string | undefined {
    this.callerReads |= CallerPart.Name;
    return nameOfCaller(this.#occasion, this.#options);
  }

  get user(): User | undefined {
    const { user, origin } = this.#occasion;
    this.callerReads |= CallerPart.Roles;
    if (user === undefined || origin !== null) return user;
    return observedUser(user, (part) => {
      this.callerReads |= part;
    });
  }
}
