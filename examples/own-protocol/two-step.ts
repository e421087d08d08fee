// Byzantine agreement in two message delays, after Martin and Alvisi, "Fast Byzantine Consensus" (FaB Paxos).
//
// 1. The primary signs a value for a slot and sends the value to all replicas.
// 2. Every replica that accepts the value broadcasts a signed Accept. 4f + 1 Accepts decide the slot.
//
// PBFT needs a third step, with 3f + 1 replicas. This protocol saves that step, and needs 5f + 1 replicas.
//
// This file has the votes, the decision and the rule that keeps decisions across views. `UntrustedInstance`
// has what PBFT and SBFT also use: the window of slots, signed proposals, the timers and the NewView of a view
// change, checkpoints, and the reading of the log after a restart.
import {
  type Around,
  CERTIFICATE,
  Certificate,
  type Check,
  type Claim,
  type Digest,
  defineProtocol,
  type Evidence,
  FaultModel,
  fields,
  type Instance,
  type InstanceAddress,
  type Message,
  Misbehaviour,
  mergeTables,
  type Phase,
  type Proposal,
  Pull,
  type ReplicaId,
  type ReportingChange,
  ReportingChanges,
  type SequenceNumber,
  type SlotDigest,
  sendProposal,
  UntrustedInstance,
  UntrustedSlot,
  VOTE,
  Vote,
  Votes,
  Writer,
} from "destiny/lab";

/** The numbers of the messages, on the wire and in the log. A protocol of one's own has 192 to 255. */
export const Kind = { Accept: 192, Decided: 193, ViewChange: 194, Forward: 195, ViewState: 196 } as const;

/**
 * What an Accept signs. The shares of a `fast` claim combine into one certificate when `faults.fastQuorum`
 * replicas have signed the same bytes. The tag in front separates these bytes from other signed messages.
 */
function acceptClaim({ instance }: InstanceAddress, { view, seq, digest }: SlotDigest): Claim {
  const message = new Writer().u16(Kind.Accept).u48(view).u48(seq).digest(digest).finish();
  return { type: "fast", instance, message };
}

/** What a replica knows of one slot, beside the proposal and the decision that `UntrustedSlot` holds. */
class Slot extends UntrustedSlot {
  /** This replica's newest Accept. The log keeps the value that `prepared` names, for a later primary. */
  override prepared: Vote | null = null;
  /** The newest Accept of each replica, so that no peer can make a slot grow. */
  readonly accepts = new Votes<Vote>();
  /** The replicas whose shares were false. */
  readonly liars = new Set<ReplicaId>();
  combining = false;
  /** The certificate that proves the decision to anybody. */
  proof: Certificate | null = null;

  /** Called when the shares have been combined, with the senders of false ones. */
  release(culprits: readonly ReplicaId[]): void {
    this.combining = false;
    for (const liar of culprits) this.liars.add(liar);
  }

  override mayReport(digest: Digest): boolean {
    return this.prepared?.digest === digest;
  }
}

/**
 * The safety rule. A new primary hears 4f + 1 replicas, and each reports the digest of its newest Accept.
 *
 * If a digest was decided, 4f + 1 replicas accepted that digest. At most f of them are not heard, and at most
 * f lie, so 2f + 1 of them report the digest: `faults.fastWitnesses`. These are a majority of the reports, so
 * no other digest has as many. The new view therefore proposes the decided digest, correct replicas accept no
 * other, and the argument holds again at the next view change. Unlike in PBFT, a report needs no certificate
 * and no view. If no digest has enough reports, nothing was decided, and the slot gets a no-op.
 */
function choose(reports: readonly Digest[], faults: FaultModel): Digest | null {
  const needed = faults.fastWitnesses;
  return reports.find((digest) => reports.filter((other) => other === digest).length >= needed) ?? null;
}

const viewChanges = new ReportingChanges<Slot, Digest>({
  name: "TwoStep",
  kinds: { change: Kind.ViewChange, forward: Kind.Forward, state: Kind.ViewState },
  report: fields.digest,
  reportOf: (slot) => slot.prepared?.digest ?? null,
  choose,
});

/**
 * The normal case: from an accepted proposal to a decision. No method waits or reads a clock. The methods ask
 * for effects through `port` and `jobs`, so the same code runs in the simulator and in a server.
 */
class TwoStep implements Phase<Slot, ReportingChange<Digest>> {
  readonly changes;
  /** The Accept follows the proposal in the log, so one write to the disk makes both durable. */
  readonly votesAreLogged = true;
  readonly #around: Around<Slot>;
  readonly #instance: Instance<Slot>;

  constructor(around: Around<Slot>) {
    this.#around = around;
    this.#instance = around.instance;
    this.changes = viewChanges.rulesOf(around.instance);
  }

  /** The instance offers one proposal for each view and slot, and this protocol has no further condition. */
  mayAccept(): boolean {
    return true;
  }

  /** Step 2: signs an Accept for a proposal, or for a value that a new view proposes again. */
  onAccepted(slot: Slot, { view, seq, digest }: Proposal): void {
    const { context, jobs } = this.#instance;
    if (slot.prepared?.view === view) return this.#announce(slot, slot.prepared);

    jobs.certify(acceptClaim(context, { view, seq, digest }), (result) => {
      // Signing takes time. A replica that has left the view meanwhile has reported, and must not vote now.
      const mayVote = this.#instance.view === view && this.#instance.votes && seq > this.#instance.low;
      if (result.type !== "certified" || !mayVote) return;
      slot.prepared = new Vote({ kind: Kind.Accept, view, seq, digest, share: result.share });
      // No later message leaves before this record is durable, so a restart forgets no Accept that was sent.
      context.port.persist(seq, slot.prepared);
      this.#announce(slot, slot.prepared);
    });
  }

  #announce(slot: Slot, accept: Vote): void {
    this.#instance.context.port.broadcast(accept);
    slot.accepts.add(this.#instance.self, accept);
    this.#combine(slot);
  }

  /** Handles a message that has passed `checks`. Returns false for a message of another protocol. */
  receive(from: ReplicaId, message: Message): boolean {
    if (!(message instanceof Vote || message instanceof Certificate)) return false;
    const { slots, low } = this.#instance;
    if (message.seq <= low) return true;

    // The sender may be ahead: in a view that this replica has not entered, or beyond this replica's window.
    if (!this.#instance.isLate(message.view)) this.#around.ahead(from, message.view);
    if (!slots.contains(message.seq)) this.#around.pursue(message.seq);
    else if (message instanceof Vote) this.#onAccept(from, slots.obtain(message.seq), message);
    else this.#decide(slots.obtain(message.seq), message);
    return true;
  }

  #onAccept(from: ReplicaId, slot: Slot, accept: Vote): void {
    const { context, view } = this.#instance;
    const counted = slot.accepts.add(from, accept);
    if (counted === "conflict") return context.port.report(from, Misbehaviour.Equivocation);

    if (accept.view >= view && slot.proposal?.view !== accept.view) {
      // The proposal is missing here. One Accept is a reason to ask; f + 1 prove that the slot exists.
      const exists = slot.accepts.count(accept.view, accept.digest) >= context.faults.oneCorrect;
      if (exists) this.#around.see(slot.seq);
      else this.#around.pursue(slot.seq);
    }
    this.#combine(slot);
  }

  /** Makes a certificate of 4f + 1 equal Accepts. Their shares are verified here, all in one step. */
  #combine(slot: Slot): void {
    const { context, jobs } = this.#instance;
    const agreed = slot.accepts.reached(context.faults.fastQuorum);
    if (agreed === null || slot.proof !== null || slot.combining) return;
    const shares = slot.accepts
      .supporting(agreed.digest, agreed.view)
      .filter(([signer]) => !slot.liars.has(signer))
      .map(([signer, { share }]) => ({ signer, share }));
    if (shares.length < context.faults.fastQuorum) return;

    const subject = { view: agreed.view, seq: slot.seq, digest: agreed.digest };
    slot.combining = true;
    jobs.combineFrom(slot, acceptClaim(context, subject), shares, (aggregate) => {
      if (slot.seq <= this.#instance.low) return;
      if (aggregate === null) this.#combine(slot);
      else this.#decide(slot, new Certificate({ kind: Kind.Decided, ...subject, extension: 0, aggregate }));
    });
  }

  /** A certificate of any view is final. The instance logs the certificate and hands the value on. */
  #decide(slot: Slot, proof: Certificate): void {
    slot.proof ??= proof;
    this.#around.decide(slot, proof, proof);
  }

  /** DQBFT shows this certificate to the replicas that order the slot. */
  certificate(seq: SequenceNumber): Evidence | null {
    const proof = this.#instance.slots.find(seq)?.proof ?? null;
    return proof && { instance: this.#instance.context.instance, message: proof };
  }

  /** Messages get lost. While a slot stays open, a timer makes this replica repeat its Accept and ask all. */
  help({ seq, prepared, proposal, proof }: Slot): void {
    const { context, view } = this.#instance;
    if (proof === null && prepared?.view === view) context.port.broadcast(prepared);
    const needsValue = proof !== null || proposal === null || proposal.value === null;
    context.port.broadcast(new Pull(seq, seq, needsValue));
  }

  /** Answers a peer's Pull with the certificate, or else the own Accept. Returns the bytes of the value sent. */
  answer(to: ReplicaId, slot: Slot, values: boolean): number {
    const { context, view } = this.#instance;
    const { proof, prepared, proposal } = slot;
    const bytes = values ? sendProposal(context.port, to, (proof && slot.body(proof.digest)) ?? proposal) : 0;
    if (proof !== null) context.port.send(to, proof);
    else if (prepared?.view === view) context.port.send(to, prepared);
    return bytes;
  }

  /** After a restart, the log hands back the newest Accept and the certificate of each slot. */
  restore(slot: Slot, record: Message): void {
    if (record instanceof Vote) slot.prepared = record;
    if (!(record instanceof Certificate)) return;
    slot.proof = record;
    slot.decision = record.digest;
    slot.decidedIn = record.view;
  }

  /** The crash may have come before the Accept was signed or sent. */
  repeat(slot: Slot): void {
    const { proposal, accepted, proof } = slot;
    if (accepted && proof === null && proposal?.view === this.#instance.view) this.onAccepted(slot, proposal);
  }

  // This protocol has nothing to do at these moments.
  onCertified(): void {}
  onEntered(): void {}
  restoreViews(): void {}
  restoreProposal(): void {}
}

/** What the host must verify before it delivers a message; null refuses the message. */
function checks(address: InstanceAddress, message: Message): readonly Check[] | null {
  // The connection proves who sent an Accept, and `#combine` verifies the share.
  if (message.kind === Kind.Accept) return [];
  if (message.kind !== Kind.Decided) return viewChanges.checks(address, message);
  const proof = message as Certificate;
  if (proof.extension !== 0) return null; // No signature covers this field.
  return [{ type: "certificate", claim: acceptClaim(address, proof), aggregate: proof.aggregate }];
}

export default defineProtocol({
  name: "two-step",
  summary: "two message delays with 5f + 1 replicas, after FaB Paxos",
  faults: (n) => FaultModel.twoStep(n),
  fastPath: true,
  agreement: {
    // An entry gives a message's encoding, its use in the log, and its role for the checker's faulty replicas.
    messages: mergeTables(viewChanges.messages, {
      [Kind.Accept]: { name: "Accept", ...VOTE, roles: ["vote"], fixedSize: true },
      [Kind.Decided]: {
        name: "Decided",
        ...CERTIFICATE,
        roles: ["proof"],
        log: "proof",
        evidence: "certificate",
        costsLike: "SbftFast", // For the simulator: verifying one aggregate signature.
        fixedSize: true,
      },
    }),
    create: (context) =>
      new UntrustedInstance({
        context,
        makeSlot: (seq) => new Slot(seq),
        witnesses: 1, // One peer can bring a late replica up to date, because a certificate proves itself.
        phaseOf: (around) => new TwoStep(around),
      }),
    checks,
  },
});
