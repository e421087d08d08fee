import { resultOf } from "@destiny/client/calls/operation-result";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import {
  decodeMessagePage,
  encodeMessageOperation,
  type MessageOperation,
  onlyReadsMessages,
  type WaitingMessage,
} from "@destiny/core/wire/clients/outgoing-messages";
import type { DataBackend } from "../backend/backend.ts";

/** The waiting messages of the organisation whose name the backend's key has. The backend must verify its answers. */
export class Mailbox {
  readonly #backend: Pick<DataBackend, "execute" | "reads">;
  readonly #deadlineMillis: number;

  constructor(backend: Pick<DataBackend, "execute" | "reads">, deadlineMillis: number) {
    this.#backend = backend;
    this.#deadlineMillis = deadlineMillis;
  }

  /** The oldest messages of a channel after a number. Fewer than `countMax` need not be all. */
  async page(channel: string, after: number, countMax: number): Promise<WaitingMessage[]> {
    return decodeMessagePage(await this.run({ type: "page", channel, after, countMax }));
  }

  /** Removes a message, and returns whether it was still waiting. With an answer, its command runs. */
  async acknowledge(channel: string, number: number, answer: Uint8Array | undefined): Promise<boolean> {
    return (await this.run({ type: "acknowledge", channel, number, answer }))[0] === 1;
  }

  /** Rejects like `Client.submit`, or with an `OperationFailedError`. */
  async run(operation: MessageOperation): Promise<Uint8Array> {
    const bytes = bytesOfMessageOperation(operation);
    const { outcome } = await (onlyReadsMessages(operation)
      ? this.#backend.reads.read(bytes, this.#deadlineMillis, null)
      : this.#backend.execute(bytes, this.#deadlineMillis, false, 1));
    return resultOf(outcome);
  }
}

/** The operation as a query or a command. */
export function bytesOfMessageOperation(operation: MessageOperation): Uint8Array {
  const kind = onlyReadsMessages(operation) ? OperationKind.Query : OperationKind.Command;
  return encodeOperation(kind, encodeMessageOperation(operation));
}
