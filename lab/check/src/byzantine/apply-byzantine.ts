import type { Effect, JobResult } from "@destiny/core/effects/effects";
import { configurationOf } from "@destiny/core/kernel/configurations";
import type { InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { type Claim, viewNamedBy } from "@destiny/core/wire/claim";
import type { MessageRole, MessageTable } from "@destiny/core/wire/peers/message-table";
import { type Message, MessageKind, NOTHING, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import { timeoutClaim, voteClaim } from "@destiny/protocols/hotstuff/claims";
import { HotStuffKind, HotStuffTimeout } from "@destiny/protocols/hotstuff/messages";
import { fastClaim, preparedClaim, proposalClaim } from "@destiny/protocols/sbft/claims";
import { SbftShare } from "@destiny/protocols/sbft/messages";
import type { Harness } from "../harness/harness.ts";
import type { Decision } from "../plan/decisions.ts";
import type { Tally } from "../run/tally.ts";
import type { Behaviour, Powers } from "./behaviour.ts";
import { BEHAVIOURS } from "./catalogue.ts";
import { changed, copied } from "./mutation.ts";

/** Makes replicas Byzantine, each from the time that its decision says, for the rest of the run. */
export function applyByzantine(harness: Harness, decisions: readonly Decision[], tally: Tally): void {
  for (const decision of decisions) {
    if (decision.kind !== "byzantine") continue;
    harness.world.engine.after(decision.from, () => makeByzantine(harness, decision, tally));
  }
}

function makeByzantine(harness: Harness, decision: Decision & { kind: "byzantine" }, tally: Tally): void {
  const { replica } = decision;
  const factory = present(BEHAVIOURS[decision.behaviour], "a behaviour of the catalogue");
  const behaviour = factory(powersOf(harness, decision));
  tally.fault(`byzantine: ${decision.behaviour}`);
  harness.interferences.push((host, effect) => (host.self === replica ? interfere(behaviour, effect) : null));
  const { overhears } = behaviour;
  if (overhears === undefined) return;
  harness.world.network.watch((parcel) => {
    if (parcel.to === replica) overhears.call(behaviour, parcel);
  });
}

function interfere(behaviour: Behaviour, effect: Effect): readonly Effect[] | null {
  const isSending = effect.type === "send" || effect.type === "broadcast";
  return (isSending ? behaviour.sends?.(effect) : behaviour.does?.(effect)) ?? null;
}

function kindsWithRole(messages: MessageTable, roles: readonly MessageRole[]): readonly MessageKind[] {
  const kinds = Object.keys(messages).map(Number);
  return kinds.filter((kind) => roles.some((role) => messages[kind]?.roles?.includes(role)));
}

function powersOf(harness: Harness, { replica: self, seed }: Decision & { kind: "byzantine" }): Powers {
  const { world, faults, parameters } = harness;
  const { n } = faults;
  const host = world.host(self);
  return {
    self,
    n,
    random: new Random(seed),
    kinds: (...roles) => kindsWithRole(harness.messages, roles),
    suspicionMicros: parameters.suspicionDelay,
    send(to, instance, message, delay = 0) {
      world.engine.after(delay, () => {
        // Elsewhere the object may mean something else: receivers note what they read in it.
        const content = copied(instance, message);
        if (host.alive && content !== null)
          world.networkBetween(self, to).send({ from: self, to, instance, content });
      });
    },
    resigned: (instance, message) => resigned(harness, self, { instance, message }),
    every(period, call) {
      const again = (): void => {
        if (host.alive) call();
        world.engine.after(period, again);
      };
      again();
    },
  };
}

/** Whatever its own checks ask of its own signature, it can ask its own subsystem for. */
function resigned(
  harness: Harness,
  self: number,
  { instance, message }: { readonly instance: InstanceId; readonly message: Message },
): Message {
  let signed = withOwnShares(instance, message, (claim) => {
    const result = certify(harness, self, claim);
    return result.type === "certified" ? result.share : NOTHING;
  });
  const checks = harness.replica(self).checks(instance, message) ?? [];
  for (const check of checks) {
    if (check.type !== "identity" || check.signer !== self) continue;
    const result = certify(harness, self, check.claim);
    if (result.type !== "certified") continue;
    const field = "signature" in message ? "signature" : "certificate";
    const fresh = {
      [field]: message instanceof Proposal ? certificateIn(message, self, result) : result.certificate,
      ...("share" in message && { share: shareIn(message, self, result) }),
    };
    signed = changed(signed, fresh);
  }
  return signed;
}

/** Where many lead, a proposal's certificate names its signer before the signature. */
function certificateIn(
  { certificate: old }: Proposal,
  self: ReplicaId,
  { certificate }: JobResult & { type: "certified" },
): Uint8Array {
  return old.length === certificate.length + 2
    ? Uint8Array.of(self & 0xff, self >> 8, ...certificate)
    : certificate;
}

/** Votes that are signed one by one have their signer and the certificate in the place of a share. */
function shareIn(
  message: Message,
  self: ReplicaId,
  { share, certificate }: JobResult & { type: "certified" },
): Uint8Array {
  if (share.length > 0 || !(message instanceof Vote)) return share;
  return Uint8Array.of(self & 0xff, self >> 8, ...certificate);
}

/**
 * Certifies a claim with the replica's subsystem, or with its former one for an earlier configuration. If
 * that subsystem refuses, a copy is asked.
 */
function certify(harness: Harness, self: ReplicaId, claim: Claim): JobResult {
  const { world, clones, formers } = harness;
  const former = isOfBefore(harness, self, claim) ? formers.get(self) : undefined;
  const result = world.trust.certify(self, former ?? world.host(self).subsystem, claim);
  const clone = clones.get(self);
  return result.type === "certified" || clone === undefined
    ? result
    : world.trust.certify(self, clone, claim);
}

/** Whether the view that the claim names is of a configuration without the replica's present subsystem. */
function isOfBefore(harness: Harness, self: ReplicaId, claim: Claim): boolean {
  const view = viewNamedBy(claim);
  const { admittedWith } = harness.status(self);
  return view !== null && (admittedWith === null || configurationOf(view, harness.faults.n) < admittedWith);
}

/**
 * The same message with shares of its sender's own over what it says now; as it is if its shares are checked
 * one by one.
 */
function withOwnShares(instance: InstanceId, message: Message, share: (claim: Claim) => Uint8Array): Message {
  if (message instanceof SbftShare) {
    const own = { fast: share(fastClaim(instance, message)), share: share(proposalClaim(instance, message)) };
    return new SbftShare({ ...message, ...own });
  }
  if (message instanceof Vote && message.kind === MessageKind.SbftCommitShare) {
    return new Vote({ ...message, share: share(preparedClaim(instance, message)) });
  }
  if (message instanceof Vote && message.kind === HotStuffKind.Vote) {
    return new Vote({ ...message, share: share(voteClaim(instance, message)) });
  }
  if (message instanceof HotStuffTimeout) {
    const vote = message.vote && (withOwnShares(instance, message.vote, share) as Vote);
    return new HotStuffTimeout({ ...message, vote, share: share(timeoutClaim(instance, message.view)) });
  }
  return message;
}
