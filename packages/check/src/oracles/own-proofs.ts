import type { Effect } from "@destiny/core/effects/effects";
import { MESSAGES } from "@destiny/core/frames";
import type { InstanceId, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { OWN_MESSAGE_KINDS } from "@destiny/core/own/definition";
import { Certificate, type Message } from "@destiny/core/wire/messages";
import type { Parcel } from "@destiny/simulator/network/network";
import type { Observer } from "../harness/observer.ts";
import { type CertificatesOptions, shownBy } from "./certificates.ts";
import type { Ballot } from "./vote-ledger.ts";

/**
 * S2 of a user's protocol, whose votes the checker cannot read. A value counts as certified when a correct replica shows a
 * certificate of it whose entry says `log: "proof"`, or executes the slot after logging such a certificate.
 */
export class OwnProofs implements Observer {
  readonly #options: CertificatesOptions;
  /** The certificate that each replica logged last, by replica, instance and slot. */
  readonly #logged = new Map<string, Ballot>();

  constructor(options: CertificatesOptions) {
    this.#options = options;
  }

  /** A crash may still take the record back, together with the replica's own vote in it. */
  asked(replica: ReplicaId, effect: Effect): void {
    if (effect.type !== "note" && effect.type !== "persist") return;
    const { instance, seq, message } = effect.record;
    const ballot = ballotOf(instance, message);
    if (ballot !== null) this.#logged.set(`${replica} ${instance} ${seq}`, ballot);
  }

  sent({ from, to, instance, content }: Parcel): void {
    const { n, faulty, votes } = this.#options;
    if (from >= n || to >= n || faulty.has(from)) return;
    for (const shown of shownBy(instance, content as Message)) {
      const ballot = ballotOf(shown.instance, shown.message);
      if (ballot !== null) votes.certify(ballot, `as replica ${from} shows`);
    }
  }

  executed(replica: ReplicaId, instance: InstanceId, seq: SequenceNumber): void {
    const ballot = this.#logged.get(`${replica} ${instance} ${seq}`);
    if (ballot !== undefined) this.#options.votes.certify(ballot, `as replica ${replica} has logged`);
  }
}

function ballotOf(instance: InstanceId, message: Message): Ballot | null {
  const isProof = message.kind >= OWN_MESSAGE_KINDS.first && MESSAGES[message.kind]?.log === "proof";
  if (!isProof || !(message instanceof Certificate)) return null;
  const { view, seq, digest } = message;
  return { instance, view, seq, digest, extension: 0 };
}
