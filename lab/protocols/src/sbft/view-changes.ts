import { type AgreementContext, faded } from "@destiny/core/agreement/agreement";
import type { ChangeRules } from "@destiny/core/agreement/shared/untrusted/changes";
import type { Decision } from "@destiny/core/agreement/shared/untrusted/decision";
import type { Instance } from "@destiny/core/agreement/shared/untrusted/instance";
import type { PbftNewView } from "@destiny/core/agreement/shared/untrusted/messages";
import type { Digest, View } from "@destiny/core/kernel/ids";
import type { StatementClaim } from "@destiny/core/wire/claim";
import { MessageKind, NOTHING } from "@destiny/core/wire/peers/messages";
import { decide } from "./choose.ts";
import { viewChangeClaim } from "./claims.ts";
import { SbftViewChange, SbftViewChangeForward, SbftViewState, type SlotReport } from "./messages.ts";
import type { Slot } from "./slot.ts";

const KINDS = {
  change: MessageKind.SbftViewChange,
  forward: MessageKind.SbftViewChangeForward,
  state: MessageKind.SbftViewState,
} as const;

/**
 * SBFT's rules for view changes. A view change is signed, and reports the sender's last prepare certificate
 * and last vote in each slot (sbft.md 7).
 */
export class SbftChanges implements ChangeRules<SbftViewChange> {
  readonly kinds: ChangeRules<SbftViewChange>["kinds"] = KINDS;
  readonly signed: boolean = true;
  readonly asksAll: boolean = true;
  readonly #instance: Instance<Slot>;

  constructor(instance: Instance<Slot>) {
    this.#instance = instance;
  }

  get needed(): number {
    return this.#instance.context.faults.available;
  }

  /** A NewView must name exactly `needed` view changes (sbft.md 10.4). */
  get allowed(): number {
    return this.needed;
  }

  make(view: View): SbftViewChange {
    const { covered, anchor, self, standing, decided, context } = this.#instance;
    const slots: SlotReport[] = [];
    for (const { seq, prepared, vote } of this.#instance.live(covered)) {
      if (prepared === null && vote === null) continue;
      const fast = vote === null ? null : { view: vote.view, digest: vote.digest, share: vote.fast };
      slots.push({ seq, slow: prepared, fast });
    }
    // Deviation: the new view's maximum is not known yet, so the last slot decided here is used instead.
    const count = faded(standing, decided);
    return SbftViewChange.of({ view, sender: self, anchor, slots, count, signature: NOTHING }, context.hash);
  }

  isValid(change: SbftViewChange): boolean {
    return isValidViewChange(change, this.#instance.context);
  }

  digest({ digest }: SbftViewChange): Digest {
    return digest;
  }

  claim(change: SbftViewChange): StatementClaim {
    return viewChangeClaim(this.#instance.context.instance, change);
  }

  withSignature(change: SbftViewChange, signature: Uint8Array): SbftViewChange {
    return change.signed(signature);
  }

  forward(change: SbftViewChange): SbftViewChangeForward {
    return new SbftViewChangeForward({ viewChange: change });
  }

  state(change: SbftViewChange, newView: PbftNewView | null): SbftViewState {
    return new SbftViewState({ viewChange: change, newView });
  }

  decide(changes: readonly SbftViewChange[]): Decision | null {
    const { noop, context } = this.#instance;
    const { faults, lowOf, probation, parameters } = context;
    return decide(changes, { faults, lowOf, probation, window: parameters.window, noop: noop.digest });
  }
}

/**
 * Whether a correct replica could have sent this view change. Its signature and certificates are already
 * verified (sbft.md 7).
 */
export function isValidViewChange(
  { anchor, slots, view }: SbftViewChange,
  { lowOf, parameters }: Pick<AgreementContext, "lowOf" | "parameters">,
): boolean {
  const low = anchor === null ? 0 : lowOf(anchor);
  if (low === null) return false;
  return slots.every(({ seq, slow, fast }, i) => {
    const ascending = seq > (slots[i - 1]?.seq ?? low) && seq <= low + parameters.window;
    return ascending && (slow?.view ?? 0) < view && (fast?.view ?? 0) < view;
  });
}
