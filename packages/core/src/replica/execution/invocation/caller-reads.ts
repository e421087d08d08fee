// What a query has read of its caller decides who else gets the same result (docs/design.md#live-queries).
import type { Digest } from "../../../kernel/ids.ts";
import type { User } from "../../../wire/clients/user-id.ts";

/**
 * The parts of a caller, as bits. `Roles` includes whether the caller is a user at all. `Slot` marks a run without
 * an outcome, after which each caller needs a slot of its own. `Time` marks a live run that has asked for the time.
 */
export const CallerPart = { Id: 1, Name: 2, Roles: 4, Slot: 8, Time: 16 } as const;

/** All that a query can learn of its caller. A user's id follows from `caller`, and its organisation is `name`. */
export interface Caller {
  readonly caller: Digest;
  readonly name: string | undefined;
  readonly user: User | undefined;
}

/** A text that is equal for two callers if they agree in these parts. No such text begins with another. */
export function textOfParts({ caller, name, user }: Caller, parts: number): string {
  let text = parts.toString(32);
  if (parts & CallerPart.Id) text += caller;
  if (parts & CallerPart.Name) text += JSON.stringify(name ?? null);
  if (parts & CallerPart.Roles) text += JSON.stringify(user?.roles ?? null);
  return text;
}

/** A user that reports the reads of its members. */
export function observedUser(given: User, onRead: (part: number) => void): User {
  return {
    get organisation() {
      onRead(CallerPart.Name);
      return given.organisation;
    },
    get user() {
      onRead(CallerPart.Id);
      return given.user;
    },
    roles: given.roles,
  };
}
