import { type InstanceId, type ReplicaId, ROOT, type SequenceNumber, type View } from "../kernel/ids.ts";
import type { Check } from "./check.ts";
import type { StatementClaim } from "./claim.ts";
import { certificate, messageOf, u16, u48 } from "./fields.ts";
import type { MessageTable } from "./message-table.ts";
import { type Message, MessageKind } from "./messages.ts";
import { Writer } from "./writer.ts";

const REINSTATE_TAG = 0x5249; // "RI"

/** The sender asks to be the primary of its own instance again, in DQBFT or RCC (DQBFT 3.2.5, dqbft.md 6). */
export class Rejoin implements Message {
  readonly kind: MessageKind = MessageKind.Rejoin;
  readonly nonce: number;

  constructor(nonce: number) {
    this.nonce = nonce;
  }
}

/** A health probe, sent to a replica that has sent {@link Rejoin}. */
export class Challenge implements Message {
  readonly kind: MessageKind = MessageKind.Challenge;
  readonly nonce: number;

  constructor(nonce: number) {
    this.nonce = nonce;
  }
}

/** The answer to a {@link Challenge}: how far the sender has executed the order. */
export class Health implements Message {
  readonly kind: MessageKind = MessageKind.Health;
  readonly nonce: number;
  readonly executed: SequenceNumber;

  constructor(nonce: number, executed: SequenceNumber) {
    this.nonce = nonce;
    this.executed = executed;
  }
}

/**
 * A vote to return an instance to its home replica in `view`. The vote is signed, so that f + 1 votes can be
 * forwarded as proof (dqbft.md 6).
 */
export class Reinstate implements Message {
  readonly kind: MessageKind = MessageKind.Reinstate;
  readonly instance: InstanceId;
  readonly view: View;
  /** The voter, which may differ from the sender because any replica may forward the vote. */
  readonly signer: ReplicaId;
  readonly certificate: Uint8Array;

  constructor(fields: Omit<Reinstate, "kind">) {
    this.instance = fields.instance;
    this.view = fields.view;
    this.signer = fields.signer;
    this.certificate = fields.certificate;
  }
}

/** The claim that a replica signs to vote for returning `instance` to its home replica in `view`. */
export function reinstateClaim({ instance, view }: Pick<Reinstate, "instance" | "view">): StatementClaim {
  const message = new Writer(10).u16(REINSTATE_TAG).u16(instance).u48(view).finish();
  return { type: "statement", instance: ROOT, message };
}

export function reinstateCheck(message: Reinstate): Check {
  const { signer, certificate } = message;
  return { type: "identity", signer, claim: reinstateClaim(message), certificate };
}

/** The messages that return an instance to its home replica. */
export const REINSTATEMENT_MESSAGES: MessageTable = {
  [MessageKind.Rejoin]: { name: "Rejoin", ...messageOf({ nonce: u48 }, ({ nonce }) => new Rejoin(nonce)) },
  [MessageKind.Challenge]: {
    name: "Challenge",
    ...messageOf({ nonce: u48 }, ({ nonce }) => new Challenge(nonce)),
  },
  [MessageKind.Health]: {
    name: "Health",
    ...messageOf({ nonce: u48, executed: u48 }, ({ nonce, executed }) => new Health(nonce, executed)),
  },
  [MessageKind.Reinstate]: {
    name: "Reinstate",
    ...messageOf({ instance: u16, view: u48, signer: u16, certificate }, (fields) => new Reinstate(fields)),
  },
};
