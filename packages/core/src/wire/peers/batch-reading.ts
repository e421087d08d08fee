import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { Control } from "../clients/control-operations.ts";
import { Request } from "../clients/request.ts";
import { digest, type Field } from "../fields.ts";
import { DecodeError, Reader } from "../reader.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { type MessageClass, messageClass } from "./message-class.ts";
import type { MessageTable } from "./message-table.ts";
import { type Message, MessageKind } from "./messages.ts";

const OPERATION_BYTES = 1 + 3 * 6 + DIGEST_BYTES;

/**
 * What a replica's clock showed when certain requests already existed (docs/design.md#the-agreed-time). The replica
 * signs it as a request with the timestamp 0, which is never new: it is neither queued nor run, and does not
 * count as a proposer's progress.
 */
export interface BatchReading {
  readonly epoch: number;
  /** Milliseconds since 1970. */
  readonly clock: number;
  readonly elapsed: number;
  /** The result of {@link subjectOf} for those requests. */
  readonly subject: Digest;
}

/** The fields of the request in which a host signs its reading. */
export function batchReadingFields(
  host: Digest,
  reading: BatchReading,
): Parameters<typeof Request.create>[0] {
  const { epoch, clock, elapsed, subject } = reading;
  const out = new Writer(OPERATION_BYTES).u8(Control.Reading).u48(epoch).u48(clock).u48(elapsed);
  return { client: host, timestamp: 0, operations: [out.digest(subject).finish()] };
}

/** Whether the request has the form of a {@link BatchReading}, whoever has signed it. */
export function isBatchReading({ timestamp, soleOperation, client, identity }: Request): boolean {
  if (timestamp !== 0 || client !== identity) return false;
  return soleOperation?.length === OPERATION_BYTES && soleOperation[0] === Control.Reading;
}

/** Whether the batch's proposer has left the second reading to the O-primary of DQBFT. */
export function endsWithOneReading(requests: readonly Request[]): boolean {
  const { length } = requests;
  return (
    length > 1 &&
    isBatchReading(requests[length - 1] as Request) &&
    !isBatchReading(requests[length - 2] as Request)
  );
}

/** Decodes a request for which {@link isBatchReading} holds. */
export function batchReadingOf({ soleOperation }: Request): BatchReading {
  const input = new Reader((soleOperation as Uint8Array).subarray(1));
  return { epoch: input.u48(), clock: input.u48(), elapsed: input.u48(), subject: input.digest() };
}

/**
 * The digest of a batch's requests other than its readings. It covers the signatures, so it cannot be known
 * before the clients have signed.
 */
export function subjectOf(requests: readonly Request[], hash: Hash): Digest {
  const out = Writer.pooled(3 * DIGEST_BYTES * requests.length);
  for (const request of requests)
    if (!isBatchReading(request)) out.digest(request.digest).raw(request.signature);
  return hash(out.finish());
}

/** The size of {@link SIGNED_READING}. */
export const SIGNED_READING_BYTES = 165;

/** A signed reading outside a batch. */
export const SIGNED_READING: Field<Request> = {
  write: (request, out) => void out.bytes(request.bytes),
  read(input, hash) {
    const request = Request.read(input, hash);
    if (!isBatchReading(request)) throw new DecodeError("a request that is no reading of a clock");
    return request;
  },
};

/** Asks the members to read their clocks for a batch that the sender is about to propose. */
export interface ClockAsk extends Message {
  readonly subject: Digest;
}

export const ClockAsk: MessageClass<ClockAsk> = messageClass("ClockAsk", MessageKind.ClockAsk, {
  subject: digest,
});

/** Answers a {@link ClockAsk}. */
export interface ClockAnswer extends Message {
  readonly reading: Request;
}

export const ClockAnswer: MessageClass<ClockAnswer> = messageClass("ClockAnswer", MessageKind.ClockAnswer, {
  reading: SIGNED_READING,
});

export const CLOCK_MESSAGES: MessageTable = {
  [MessageKind.ClockAsk]: { ...ClockAsk.entry, fixedSize: true },
  [MessageKind.ClockAnswer]: { ...ClockAnswer.entry, fixedSize: true },
};
