import type { Digest } from "../../kernel/ids.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { StateRules } from "../storage/held-state.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { CallContext, type Declarations } from "./call-context.ts";
import type { CallingUser, RisingId } from "./context.ts";

const DIGITS = "0123456789abcdefghijklmnopqrstuv";
const TIME_DIGITS = 10;
/** 160 bits. A client chooses its requests, and needs 2^80 trials even for two of its own that agree in these. */
const ID_DIGITS = 32;
const UNITS = Array.from({ length: TIME_DIGITS + ID_DIGITS }, () => 0);

/**
 * The context with `risingId`, `user` and `roles`. It is a class of its own, because earlier
 * contexts gain no member.
 */
export class ExtendedContext extends CallContext implements RisingId, CallingUser {
  readonly #invocation: Invocation | undefined;
  readonly #declaredRoles: readonly string[] | undefined;

  constructor(
    invocation: Invocation | undefined,
    declarations: Declarations | null,
    rules: StateRules,
    declaredRoles: readonly string[] | undefined,
  ) {
    super(invocation, declarations, rules);
    this.#invocation = invocation;
    this.#declaredRoles = declaredRoles;
  }

  get user(): string | undefined {
    return this.#certified()?.user;
  }

  get roles(): readonly string[] {
    // The list is copied, because the replica's own list must not reach the service's realm.
    const certified = [...(this.#certified()?.roles ?? [])];
    return Object.freeze(this.#declaredRoles?.filter((role) => certified.includes(role)) ?? certified);
  }

  #certified(): Invocation["user"] {
    // Throws if the call has ended or has no invocation.
    void this.scheduled;
    return this.#invocation?.user;
  }

  get risingId(): string {
    // `now` throws if the call has ended or has no invocation.
    return risingIdOf(this.now, (this.#invocation as Invocation).id());
  }
}

freezeClass(ExtendedContext);

/** The time and the first bits of a call's id, in base 32. */
function risingIdOf(now: number, id: Digest): string {
  for (let at = TIME_DIGITS - 1, rest = now; at >= 0; at -= 1, rest = Math.floor(rest / 32))
    UNITS[at] = DIGITS.charCodeAt(rest & 31);
  for (let at = 0, bit = 0; at < ID_DIGITS; at += 1, bit += 5) {
    const twoBytes = (id.charCodeAt(bit >> 3) << 8) | id.charCodeAt((bit >> 3) + 1);
    UNITS[TIME_DIGITS + at] = DIGITS.charCodeAt((twoBytes >> (11 - (bit & 7))) & 31);
  }
  return String.fromCharCode.apply(null, UNITS);
}
