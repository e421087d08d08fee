import { Behaviour, type Limited } from "../behaviour.ts";
import type { CallContext, Declarations } from "../calling/call-context.ts";
import type { FunctionParts } from "../calling/checked-function.ts";
import { type CallLimits, callLimitsOf } from "../interface/call-limits.ts";
import type { Invocation } from "../interface/invocation.ts";
import { InvalidArguments } from "../interface/service.ts";
import { Transaction } from "../plain-state/transaction.ts";
import type { BeginAccess, StateRules } from "../storage/held-state.ts";
import { OpenValues } from "../storage/open-values.ts";
import { functionGuard } from "../values/function-guard.ts";
import { beginCopying } from "./copying-tree.ts";
import { EarlierContext } from "./earlier-context.ts";
import { releasedMembers } from "./spelled-members.ts";
import { UnfrozenValues } from "./watched-value.ts";

/** A query that can read stored objects without their drafts depends on the whole state. */
class InspectedTransaction extends Transaction {
  override read<Result>(root: object, run: (state: object) => Result): Result {
    try {
      return super.read(root, run);
    } finally {
      if (functionGuard().hasInspect?.() === true) this.observer?.readAll();
    }
  }
}

/** How rules before "0.7" differ. */
export class EarlierBehaviour extends Behaviour {
  /** Clients below feature level 3 do not know the outcome `InvalidArguments`. */
  override readonly Failure: Behaviour["Failure"] = this.rules.applications ? InvalidArguments : Error;
  override readonly tagsVersions: boolean = this.rules.serviceVersions === true;
  override readonly takesAsync: boolean = !this.rules.guardedCommands;
  override readonly remakesFirstState: boolean = this.rules.plainReferences;

  /** The oldest clusters must keep their first state. Undefined members are dropped, as the level may allow them. */
  override provisionalRules(): StateRules {
    return { plainReferences: false, checkedOptions: false, undefinedMembers: true };
  }

  override limitsOf({ name, limits, roles, attachments }: Limited): CallLimits {
    if (attachments !== undefined)
      throw new TypeError(`${name} declares attachments, which need rules: "0.7"`);
    if (roles !== undefined) throw new TypeError(`${name} declares roles, which need rules: "0.7"`);
    if (limits !== undefined)
      throw new TypeError('defineService: limits: the definition must name rules: "0.7"');
    return callLimitsOf(undefined);
  }

  override contextOf(invocation: Invocation | undefined, declarations: Declarations | null): CallContext {
    return new EarlierContext(invocation, declarations, this.rules);
  }

  override furtherArguments(context: CallContext, isCommand: boolean, target: FunctionParts): [object?] {
    // Below feature level 3, a function without a schema may have an optional third parameter of its own.
    if (!this.rules.applications && (target.schema ?? target.resultSchema) === undefined) return [];
    return this.rules.listableValues ? super.furtherArguments(context, isCommand, target) : [context];
  }

  override accessOf(call: Uint8Array, reserve?: Invocation["reserve"]): BeginAccess {
    if (!this.rules.plainReferences) return beginCopying;
    return (observer) => {
      const inherited = releasedMembers(this.rules, call);
      return new InspectedTransaction(this.rules.undefinedMembers, reserve, inherited, observer);
    };
  }

  override openValues(
    running: { readonly open: OpenValues | null },
    invocation?: Invocation,
  ): OpenValues | null {
    if (!this.rules.plainReferences) return null;
    if (this.rules.frozenValues) return new OpenValues(true, false);
    // Only in a guarded call does `structuredClone` take a watched value wherever that value is.
    const isGuarded = invocation?.withoutAgreedValues !== undefined;
    return new UnfrozenValues(this.rules.listableValues && isGuarded ? running : undefined);
  }
}
