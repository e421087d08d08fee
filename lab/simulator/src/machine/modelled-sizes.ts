import {
  type ClientMessage,
  encodeClientMessage,
  encodeReplicaMessage,
} from "@destiny/core/wire/clients/client-protocol";
import type { Reply } from "@destiny/core/wire/clients/reply";
import { requestsOf } from "@destiny/core/wire/peers/batch";
import { Forward } from "@destiny/core/wire/peers/forward";
import type { Message } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { encodeFrame, MESSAGES } from "@destiny/protocols/frames";
import type { Sizes } from "../network/shipment.ts";
import { fastDigest } from "../trust/fast-digest.ts";
import type { CostProfile } from "./cost-profile.ts";

/** A message of any protocol that may carry batches, as its value or in its blocks. */
type Carrier = Message & { readonly value?: unknown; readonly blocks?: readonly Message[] };

/**
 * The size of the batches in a message: their bytes, including the modelled payloads, and their number of
 * requests.
 */
export interface Carried {
  readonly bytes: number;
  readonly requests: number;
}

const EMPTY: Carried = { bytes: 0, requests: 0 };

export interface ModelledSizesOptions {
  readonly network: Pick<CostProfile["network"], "overheadBytes" | "messageBytesMin" | "votesTravelAlone">;
  readonly sizes: Pick<CostProfile["sizes"], "commandOverhead" | "resultPerCommand">;
  /** The number of commands that one request stands for. Each command has `payloadBytes` bytes. */
  readonly bundle: number;
  readonly payloadBytes: number;
}

/**
 * The sizes of messages in the real codec, plus modelled payloads. A simulated request holds one small
 * operation, but has the size of a whole bundle of commands.
 */
export class ModelledSizes implements Sizes {
  /** The modelled bytes that are added to the encoded size of a request. */
  readonly payloadOfRequest: number;
  /** The size of the smallest message on the wire. */
  readonly smallest: number;
  readonly #options: ModelledSizesOptions;
  readonly #fixed: number[] = [];
  readonly #proposals = new WeakMap<Message, number>();
  #reply = 0;
  #request = 0;

  constructor(options: ModelledSizesOptions) {
    const { bundle, payloadBytes, sizes } = options;
    this.#options = options;
    this.payloadOfRequest = bundle * (payloadBytes + sizes.commandOverhead);
    this.smallest = this.#onWire(0);
  }

  message(message: Message): number {
    const fixed = this.#fixed[message.kind];
    if (fixed !== undefined) return fixed;
    if (MESSAGES[message.kind]?.fixedSize === true) {
      const size = this.#onWire(encodeFrame(0, message).length);
      this.#fixed[message.kind] = size;
      return size;
    }
    const known = this.#proposals.get(message);
    if (known !== undefined) return known;
    const payload = this.carried(message).requests * this.payloadOfRequest;
    const whole = this.#onWire(encodeFrame(0, message).length + payload);
    const size = Math.max(whole, this.messagesIn(message) * this.smallest);
    this.#proposals.set(message, size);
    return size;
  }

  clientMessage(message: ClientMessage): number {
    if (message.type !== "submit") return this.#onWire(encodeClientMessage(message).length);
    if (this.#request === 0) {
      this.#request = this.#onWire(encodeClientMessage(message).length + this.payloadOfRequest);
    }
    return this.#request;
  }

  reply(reply: Reply): number {
    if (reply.type === "refusal") return this.#onWire(encodeReplicaMessage(reply).length);
    if (this.#reply === 0) {
      const results = this.#options.bundle * this.#options.sizes.resultPerCommand;
      this.#reply = this.#onWire(encodeReplicaMessage(reply).length + results);
    }
    return this.#reply;
  }

  /**
   * The number of messages for which a message is charged: more than one for a bundle of votes that travel
   * alone.
   */
  messagesIn(message: Message): number {
    if (this.#options.network.votesTravelAlone !== true) return 1;
    return Math.max(1, MESSAGES[message.kind]?.votesIn?.(message) ?? 1);
  }

  carried(message: Message): Carried {
    if (message instanceof Forward) return { bytes: this.payloadOfRequest, requests: 1 };
    const { value, blocks } = message as Carrier;
    if (value instanceof Value) {
      const requests = this.#requestsIn(value);
      return { bytes: value.bytes.length + requests * this.payloadOfRequest, requests };
    }
    if (blocks === undefined) return EMPTY;
    return blocks
      .map((block) => this.carried(block))
      .reduce((a, b) => ({ bytes: a.bytes + b.bytes, requests: a.requests + b.requests }), EMPTY);
  }

  /** The number of requests in a value; 0 if the value is no batch. Keeps the value's cached meaning. */
  #requestsIn(value: Value): number {
    const { meaning } = value;
    const requests = requestsOf(value, fastDigest).length;
    if (meaning !== null) value.meaning = meaning;
    return requests;
  }

  #onWire(bytes: number): number {
    const { messageBytesMin, overheadBytes } = this.#options.network;
    return Math.max(bytes, messageBytesMin) + overheadBytes;
  }
}
