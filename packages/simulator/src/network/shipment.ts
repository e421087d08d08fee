import type { InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import type { Driven } from "@destiny/core/replica/driven";
import type { ClientMessage } from "@destiny/core/wire/client-protocol";
import type { Message, MessageKind } from "@destiny/core/wire/messages";
import type { Reply } from "@destiny/core/wire/reply";
import type { Instant } from "../machine/machine.ts";
import type { Address } from "./latency.ts";

/** Where something goes. */
export interface Way {
  readonly from: Address;
  readonly to: Address;
}

/** Counts the votes of one ballot in place of the replicas that receive them. */
export interface VoteCounter {
  /** A vote is delivered to a replica: hands the replica the votes that it needs now. */
  arrive(to: ReplicaId, driven: Driven, instance: InstanceId): void;
  /** In time slices: counts a vote that reaches a group of replicas. Only the vote for which this returns true is delivered. */
  completes(group: number): boolean;
}

/** What somebody sends, to one or to all. */
export interface Sending {
  /** The instance that it is for; clients' are for the replica itself. */
  readonly instance: InstanceId;
  readonly content: object;
  /** On the wire. */
  readonly bytes: number;
}

/** What is on its way: shared by all its receivers, and by all senders of votes that are counted for their receivers. */
export interface Shipment extends Sending {
  /** Of a message between replicas; else of no meaning. Messages have many shapes, and to look into each is slow. */
  readonly kind: MessageKind;
  /** What the trace is told of it; null where the trace reads the content itself. */
  readonly print: number | null;
  /** Who counts it, if it is a vote that is counted for its receivers. */
  readonly ballot: VoteCounter | null;
}

/** A message on its way to one replica, or to all, in time slices. */
export interface Sent {
  readonly shipment: Shipment;
  /** Copied from the shipment, which is not read for most votes. */
  readonly ballot: VoteCounter | null;
  readonly kind: number;
  readonly from: Address;
  readonly toAll: boolean;
  /** The sender's life, and when the last bit of the last copy leaves its interface. */
  readonly life: number;
  readonly departure: Instant;
}

/** Hands over what has come off the wire. */
export type Deliver = (shipment: Shipment, from: Address, to: Address) => void;

/** Charges a replica for so many votes like this one, which were counted for it. */
export type ChargeVotes = (vote: Shipment, count: number, to: ReplicaId) => void;

/** How many bytes things are on the wire, frames and headers of the transport included. Asked once for every send or broadcast. */
export interface Sizes {
  message(message: Message): number;
  clientMessage(message: ClientMessage): number;
  reply(reply: Reply): number;
}

/** Everything weighs nothing: where no link and no interface has a rate. */
export const WEIGHTLESS: Sizes = { message: () => 0, clientMessage: () => 0, reply: () => 0 };
