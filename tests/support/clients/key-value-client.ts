import type { Client } from "@destiny/client/calls/client";
import type { SubmitOptions } from "@destiny/client/calls/connect-options";
import { resultOf } from "@destiny/client/calls/operation-result";
import type { VerifiedReply } from "@destiny/client/proofs/verified-reply";
import {
  decodeExisted,
  decodeValue,
  encodeDelete,
  encodeGet,
  encodePut,
} from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";

const { Command, Query } = OperationKind;

/** The decoded result of a call, and the verified reply that contains the result. */
interface Answered<T> {
  readonly value: T;
  readonly reply: VerifiedReply;
}

/** Sends each call of the store as a request of its own. Unlike in a `Connection`, reads take a slot too. */
export class KeyValueClient {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Resolves with whether the key had a value before. */
  async put(key: string, value: Uint8Array | string, options?: SubmitOptions): Promise<Answered<boolean>> {
    const bytes = typeof value === "string" ? new TextEncoder().encode(value) : value;
    return this.#call(encodeOperation(Command, encodePut(key, bytes)), decodeExisted, options);
  }

  async get(key: string, options?: SubmitOptions): Promise<Answered<Uint8Array | undefined>> {
    return this.#call(encodeOperation(Query, encodeGet(key)), decodeValue, options);
  }

  /** Resolves with whether the key had a value. */
  async delete(key: string, options?: SubmitOptions): Promise<Answered<boolean>> {
    return this.#call(encodeOperation(Command, encodeDelete(key)), decodeExisted, options);
  }

  async #call<T>(
    operation: Uint8Array,
    decode: (result: Uint8Array) => T,
    options?: SubmitOptions,
  ): Promise<Answered<T>> {
    const reply = await this.#client.submit(operation, options);
    return { value: decode(resultOf(reply.outcomes[0])), reply };
  }
}
