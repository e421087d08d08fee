import { CallContext, type Declarations, ErasingContext } from "./calling/call-context.ts";
import type { FunctionParts } from "./calling/checked-function.ts";
import { plainContext } from "./calling/plain-context.ts";
import { type CallLimits, callLimitsOf, type ServiceLimits } from "./interface/call-limits.ts";
import type { Invocation } from "./interface/invocation.ts";
import type { Resource } from "./interface/resources.ts";
import { InvalidArguments } from "./interface/service.ts";
import { Transaction } from "./plain-state/transaction.ts";
import type { BeginAccess, StateRules } from "./storage/held-state.ts";
import { OpenValues } from "./storage/open-values.ts";
import { MARKED_MEMBERS } from "./values/inherited-members.ts";

/** The members of a definition that decide the limits of its calls, or need the same rules. */
export interface Limited {
  readonly name: string;
  readonly limits?: ServiceLimits | undefined;
  readonly roles?: unknown;
  readonly attachments?: unknown;
}

/** How a version's functions are called, and how they get its state. `released/` has a subclass for earlier rules. */
export class Behaviour {
  readonly rules: StateRules;
  /** What a call with a refused argument throws. */
  readonly Failure: new (message: string) => Error = InvalidArguments;
  /** Whether calls, results and scheduled commands name their version. */
  readonly tagsVersions: boolean = true;
  /** Whether a function may be async or return a promise. */
  readonly takesAsync: boolean = false;
  /** Whether the first state is made again once the feature level is known. */
  readonly remakesFirstState: boolean = true;

  constructor(rules: StateRules) {
    this.rules = rules;
  }

  /** The rules of the state that holds until the feature level is known. */
  provisionalRules(): StateRules {
    return { currentRules: true, plainReferences: true, checkedOptions: true, undefinedMembers: true };
  }

  /** Throws a TypeError for a mistake in the definition. */
  limitsOf({ limits }: Limited, allow: readonly Resource[] | undefined): CallLimits {
    return callLimitsOf(limits, allow);
  }

  contextOf(
    invocation: Invocation | undefined,
    declarations: Declarations | null,
    roles?: readonly string[],
  ): CallContext {
    const Context = declarations?.attachments === undefined ? CallContext : ErasingContext;
    return new Context(invocation, declarations, roles, { eventRoles: this.rules.eventRoles === true });
  }

  /** The arguments of a function that follow the state and the call's own. */
  furtherArguments(context: CallContext, isCommand: boolean, _target: FunctionParts): [object?] {
    return [plainContext(context, isCommand)];
  }

  /** How a call with this JSON gets a plain state. */
  accessOf(_call: Uint8Array, reserve?: Invocation["reserve"]): BeginAccess {
    return (observer) => new Transaction(true, reserve, MARKED_MEMBERS, observer);
  }

  /** The values of collections that a command can change in place. A conversion's are neither frozen nor bounded. */
  openValues(_running: { readonly open: OpenValues | null }, _invocation?: Invocation): OpenValues | null {
    const { frozenValues = false } = this.rules;
    return new OpenValues(frozenValues, frozenValues);
  }
}
