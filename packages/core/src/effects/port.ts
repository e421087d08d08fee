import type { InstanceId, Micros, ReplicaId, SequenceNumber, Ticket, TimerId } from "../kernel/ids.ts";
import type { Misbehaviour } from "../kernel/misbehaviour.ts";
import type { NodeStore } from "../state-tree/node-store.ts";
import type { Claim } from "../wire/claim.ts";
import type { Message } from "../wire/peers/messages.ts";
import type { Effect, Share } from "./effects.ts";

/** The driver's ordered queue of effects. All instances of a replica share one outbox. */
export interface Outbox {
  push(effect: Effect): void;
  /** The store for the nodes of the state tree. If absent, the nodes are kept in memory. */
  readonly nodes?: NodeStore;
}

/**
 * An instance's access to the outbox. The port adds the instance id to the effects, so protocol code never
 * needs to know its own id.
 */
export class Port {
  readonly #outbox: Outbox;
  readonly #instance: InstanceId;

  constructor(outbox: Outbox, instance: InstanceId) {
    this.#outbox = outbox;
    this.#instance = instance;
  }

  send(to: ReplicaId, message: Message): void {
    this.#outbox.push({ type: "send", instance: this.#instance, to, message });
  }

  /** Sends the message to every other replica. */
  broadcast(message: Message): void {
    this.#outbox.push({ type: "broadcast", instance: this.#instance, message });
  }

  /** Starts a timer, replacing a running timer with the same id. */
  setTimer(timer: TimerId, delay: Micros): void {
    this.#outbox.push({ type: "set-timer", instance: this.#instance, timer, delay });
  }

  cancelTimer(timer: TimerId): void {
    this.#outbox.push({ type: "cancel-timer", instance: this.#instance, timer });
  }

  /** Writes a record to the log. Later messages are sent only after the record is durable. */
  persist(seq: SequenceNumber, message: Message): void {
    this.#outbox.push({ type: "persist", record: { instance: this.#instance, seq, message } });
  }

  /** Writes a record to the log without delaying later messages. The record becomes durable eventually. */
  note(seq: SequenceNumber, message: Message): void {
    this.#outbox.push({ type: "note", record: { instance: this.#instance, seq, message } });
  }

  /** Asks the driver to sign `claim`. The result returns in a later event, under `ticket`. */
  certify(ticket: Ticket, claim: Claim): void {
    this.#outbox.push({ type: "certify", job: { instance: this.#instance, ticket }, claim });
  }

  /**
   * Asks the driver to combine `shares` into one certificate for `claim`. The result returns under `ticket`.
   */
  combine(ticket: Ticket, claim: Claim, shares: readonly Share[]): void {
    this.#outbox.push({ type: "combine", job: { instance: this.#instance, ticket }, claim, shares });
  }

  /** Asks the driver to send a peer the logged records of the slots `first` to `last`. */
  serveLog(to: ReplicaId, first: SequenceNumber, last: SequenceNumber, values = true): void {
    this.#outbox.push({
      type: "serve-log",
      request: { instance: this.#instance, to, first, last, values },
    });
  }

  /** Tells the driver that a peer has misbehaved. */
  report(peer: ReplicaId, reason: Misbehaviour): void {
    this.#outbox.push({ type: "report", peer, reason });
  }
}
