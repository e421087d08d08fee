import type { Digest, InstanceId, View } from "../../../kernel/ids.ts";
import type { OpeningClaim, StatementClaim, SuccessionClaim } from "../../../wire/claim.ts";
import type { CounterValue } from "../../../wire/statement.ts";
import { Writer } from "../../../wire/writer.ts";

/** Domain separation tags, so that a certificate for one kind of message is invalid for any other kind. */
const Tag = { ViewChange: 0x5643, NewView: 0x4e56, Ack: 0x4e41 } as const; // "VC", "NV", "NA"

/**
 * The claim that the trusted counter certifies for a ViewChange to view `to`, which moves the counter to
 * (view `to`, slot 0). `old` is the previous counter value, or null when requesting the certificate. `table`
 * is the digest of the key table of the target view's configuration, or null for the first configuration
 * (hybster.md 10.1).
 */
export function departureClaim(
  instance: InstanceId,
  step: { readonly to: View; readonly digest: Digest; readonly old: CounterValue | null },
  table: Digest | null = null,
): SuccessionClaim {
  const out = new Writer(66).u16(Tag.ViewChange).digest(step.digest);
  if (table !== null) out.digest(table);
  const value = { view: step.to, seq: 0 };
  return { type: "succession", instance, value, old: step.old, message: out.finish() };
}

/** The claim that a primary certifies for its NewView. */
export function openingClaim(
  instance: InstanceId,
  { view, digest }: { readonly view: View; readonly digest: Digest },
): OpeningClaim {
  return {
    type: "opening",
    instance,
    view,
    message: new Writer(34).u16(Tag.NewView).digest(digest).finish(),
  };
}

/** The claim of a NewViewAck: the sender found the NewView valid. */
export function ackClaim(
  instance: InstanceId,
  { view, digest }: { readonly view: View; readonly digest: Digest },
): StatementClaim {
  const message = new Writer(40).u16(Tag.Ack).u48(view).digest(digest).finish();
  return { type: "statement", instance, message };
}
