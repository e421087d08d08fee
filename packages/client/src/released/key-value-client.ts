import {
  decodeExisted,
  decodeValue,
  encodeDelete,
  encodeGet,
  encodePut,
} from "@destiny/core/key-value/key-value";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { SubmitOptions } from "../calls/connect-options.ts";
import { type Answered, call, type Submitter } from "./service-client.ts";

const { Command, Query } = OperationKind;

/**
 * Client of the built-in key-value service. Its methods reject like {@link Client.submit}, or with
 * `OperationFailedError`.
 * @deprecated Use `put`, `get` and `delete` of the connection that `connect` of `destiny` returns.
 */
export class KeyValueClient {
  readonly #client: Submitter;

  constructor(client: Submitter) {
    this.#client = client;
  }

  /** Sets a key's value; text is stored as UTF-8. Resolves with whether the key had a value before. */
  async put(
    key: string,
    value: Uint8Array | string,
    options: SubmitOptions = {},
  ): Promise<Answered<boolean>> {
    const bytes = typeof value === "string" ? new TextEncoder().encode(value) : value;
    return call(this.#client, encodeOperation(Command, encodePut(key, bytes)), decodeExisted, options);
  }

  /** Reads a key's value, which is undefined if the key has none. The read is linearizable. */
  async get(key: string, options: SubmitOptions = {}): Promise<Answered<Uint8Array | undefined>> {
    return call(this.#client, encodeOperation(Query, encodeGet(key)), decodeValue, options);
  }

  /** Removes a key. Resolves with whether the key had a value. */
  async delete(key: string, options: SubmitOptions = {}): Promise<Answered<boolean>> {
    return call(this.#client, encodeOperation(Command, encodeDelete(key)), decodeExisted, options);
  }
}
