import type { Effect } from "@destiny/core/effects/effects";
import type { InstanceId, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { OWN_MESSAGE_KINDS } from "@destiny/core/own/definition";
import type { MessageTable } from "@destiny/core/wire/peers/message-table";
import { Certificate, type Message } from "@destiny/core/wire/peers/messages";
import { MESSAGES } from "@destiny/protocols/frames";
import type { Parcel } from "@destiny/simulator/network/network";
import type { Observer } from "../harness/observer.ts";
import { type CertificatesOptions, shownBy } from "./certificates.ts";
import type { Ballot } from "./vote-ledger.ts";

/**
 * S2 of a user's protocol, whose votes the checker cannot read. The checker reads the protocol's decision
 * records instead: messages with a `digest` whose entry says `log: "proof"`. A value counts as certified when
 * a correct replica executes the slot after logging such a record, or shows a record that is a `Certificate`.
 * A protocol that decides by counting votes has no such certificate.
 */
export class OwnProofs implements Observer {
  readonly #options: CertificatesOptions;
  /** The decision that each replica logged last, by replica, instance and slot. */
  readonly #logged = new Map<string, Ballot>();
  /** By instance, the highest view that a message of a correct replica has named. */
  readonly #views = new Map<InstanceId, View>();

  constructor(options: CertificatesOptions) {
    this.#options = options;
  }

  /** A crash may still take the record back, together with the replica's own vote in it. */
  asked(replica: ReplicaId, effect: Effect): void {
    if (effect.type !== "note" && effect.type !== "persist") return;
    const { instance, seq, message } = effect.record;
    const ballot = ballotOf(instance, message) ?? this.#countedBallot(instance, seq, message);
    if (ballot !== null) this.#logged.set(`${replica} ${instance} ${seq}`, ballot);
  }

  sent({ from, to, instance, content }: Parcel): void {
    const { n, faulty, votes } = this.#options;
    if (from >= n || to >= n || faulty.has(from)) return;
    const { view } = content as Partial<Ballot>;
    if (typeof view === "number" && view > (this.#views.get(instance) ?? 0)) this.#views.set(instance, view);
    for (const shown of shownBy(instance, content as Message)) {
      const ballot = ballotOf(shown.instance, shown.message);
      if (ballot !== null) votes.certify(ballot, `as replica ${from} shows`);
    }
  }

  executed(replica: ReplicaId, instance: InstanceId, seq: SequenceNumber): void {
    const ballot = this.#logged.get(`${replica} ${instance} ${seq}`);
    if (ballot !== undefined) this.#options.votes.certify(ballot, `as replica ${replica} has logged`);
  }

  /**
   * A record without a certificate need not name the view of its votes. The highest view so far stands in for
   * that view, so S8 demands the value only of views that open later.
   */
  #countedBallot(instance: InstanceId, seq: SequenceNumber, record: Message): Ballot | null {
    const { digest } = record as Partial<Ballot>;
    if (!isDecision(record) || typeof digest !== "string") return null;
    return { instance, view: this.#views.get(instance) ?? 0, seq, digest, extension: 0 };
  }
}

/**
 * The advice for a user when a slot executes without a decision that the checker can read; empty for a
 * built-in protocol.
 */
export function adviceOnDecisions(messages: MessageTable): string {
  if (Object.keys(messages).every((kind) => Number(kind) < OWN_MESSAGE_KINDS.first)) return "";
  return (
    ". If the slot was decided, the checker has not seen the decision: before a replica executes a slot, " +
    'the replica must log a message with the decided digest whose entry says log: "proof"'
  );
}

function isDecision({ kind }: Message): boolean {
  return kind >= OWN_MESSAGE_KINDS.first && MESSAGES[kind]?.log === "proof";
}

function ballotOf(instance: InstanceId, message: Message): Ballot | null {
  if (!isDecision(message) || !(message instanceof Certificate)) return null;
  const { view, seq, digest } = message;
  return { instance, view, seq, digest, extension: 0 };
}
