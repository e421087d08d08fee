// What an organisation's gateway asks of the replicas about its outgoing messages. The operations are queries and
// commands whose body has a mark, so that they travel like a service's own: vouched, live or ordered.

import { DIGEST_BYTES, type Digest } from "../../kernel/ids.ts";
import { toHex } from "../hex.ts";
import { DecodeError, Reader } from "../reader.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8.ts";
import { Writer } from "../writer.ts";

/** The sizes of a message and its answer. They decide results, so a change needs a feature level. */
export const MESSAGE_SIZES = {
  /** As JSON: 64 KiB. */
  bodyBytesMax: 65_536,
  /** As JSON: 16 KiB. */
  answerBytesMax: 16_384,
  /** A page has no further message after this many, or after this many bytes. */
  pageCountMax: 256,
  pageBytes: 131_072,
} as const;

/** A channel's name is also a part of a flag, a header and a metric's label. */
export const CHANNEL_NAME: RegExp = /^[A-Za-z][\w-]{0,63}$/;

/** No JSON begins so, and no operation of the key-value store. */
const MARK = Uint8Array.of(0xff, ...encodeUtf8("destiny messages"));
const TYPES = ["summary", "page", "acknowledge", "confirm"] as const;

/** `summary` and `page` are queries, and the others are commands. Each concerns the caller's organisation. */
export type MessageOperation =
  | { readonly type: "summary" }
  | { readonly type: "page"; readonly channel: string; readonly after: number; readonly countMax: number }
  /** `answer` is JSON. Without it, no answer command runs. The result is 1 if the message was waiting, or else 0. */
  | {
      readonly type: "acknowledge";
      readonly channel: string;
      readonly number: number;
      readonly answer?: Uint8Array | undefined;
    }
  /** Lets a restored cluster deliver. */
  | { readonly type: "confirm" };

/** The result of `summary`. */
export interface MessageSummary {
  readonly organisation: string;
  /** Whether the cluster was restored, and the organisation has not confirmed that. */
  readonly isHeld: boolean;
  /** The channels with waiting messages, each with the number of its newest one. */
  readonly channels: readonly { readonly channel: string; readonly count: number; readonly last: number }[];
}

/** A message that is not acknowledged. */
export interface WaitingMessage {
  /** Rises with each message to the organisation. */
  readonly number: number;
  readonly id: Digest;
  /** The agreed time of the command that has sent the message. */
  readonly sentAt: number;
  /** The version of the service that has sent it. */
  readonly version: string;
  /** The command that gets the answer, if the channel has one. */
  readonly answerCommand: string | undefined;
  /** JSON. */
  readonly body: Uint8Array;
}

/** A message's id as services and receivers get it. */
export function textOfMessageId(id: Digest): string {
  return `msg_${toHex(id)}`;
}

/** Whether a command or query, with the byte of its kind, is a {@link MessageOperation}. */
export function isAboutMessages(operation: Uint8Array): boolean {
  return operation[1] === MARK[0] && MARK.every((byte, index) => operation[1 + index] === byte);
}

/** Whether the operation must be sent as a query. */
export function onlyReadsMessages({ type }: MessageOperation): boolean {
  return type === "summary" || type === "page";
}

/** The body of a command or query. */
export function encodeMessageOperation(operation: MessageOperation): Uint8Array {
  const out = new Writer().raw(MARK).u8(TYPES.indexOf(operation.type));
  if (operation.type === "page")
    writeText(out, operation.channel).u48(operation.after).u16(operation.countMax);
  if (operation.type === "acknowledge")
    writeText(out, operation.channel)
      .u48(operation.number)
      .bytes(operation.answer ?? new Uint8Array(0));
  return out.finish();
}

/** Decodes the body of an operation that {@link isAboutMessages}. Throws {@link DecodeError}. */
export function decodeMessageOperation(body: Uint8Array): MessageOperation {
  const input = new Reader(body.subarray(MARK.length));
  const operation = readOperation(input);
  input.end();
  return operation;
}

function readOperation(input: Reader): MessageOperation {
  const type = TYPES[input.u8()];
  if (type === undefined) throw new DecodeError("an unknown operation on messages");
  if (type === "summary" || type === "confirm") return { type };
  const channel = readText(input);
  if (type === "page") return { type, channel, after: input.u48(), countMax: input.u16() };
  const number = input.u48();
  const answer = input.bytes(MESSAGE_SIZES.answerBytesMax);
  return { type, channel, number, answer: answer.length === 0 ? undefined : answer };
}

/** Encodes the result of `summary`. */
export function encodeMessageSummary({ organisation, isHeld, channels }: MessageSummary): Uint8Array {
  const out = writeText(new Writer(), organisation).u8(Number(isHeld)).u32(channels.length);
  for (const { channel, count, last } of channels) writeText(out, channel).u32(count).u48(last);
  return out.finish();
}

/** Throws {@link DecodeError}. */
export function decodeMessageSummary(bytes: Uint8Array): MessageSummary {
  const input = new Reader(bytes);
  const organisation = readText(input);
  const isHeld = input.flag();
  const channels = Array.from({ length: input.count(bytes.length, 1) }, () => ({
    channel: readText(input),
    count: input.u32(),
    last: input.u48(),
  }));
  input.end();
  return { organisation, isHeld, channels };
}

/** Encodes the result of `page`: the oldest messages of a channel after a number. */
export function encodeMessagePage(messages: readonly WaitingMessage[]): Uint8Array {
  const out = new Writer().u32(messages.length);
  for (const message of messages) writeMessage(out, message);
  return out.finish();
}

/** Throws {@link DecodeError}. */
export function decodeMessagePage(bytes: Uint8Array): WaitingMessage[] {
  const input = new Reader(bytes);
  const length = input.count(MESSAGE_SIZES.pageCountMax, DIGEST_BYTES);
  const messages = Array.from({ length }, () => readMessage(input));
  input.end();
  return messages;
}

/** Writes a message, for a page and for the state. */
export function writeMessage(out: Writer, message: WaitingMessage): Writer {
  const { number, id, sentAt, version, answerCommand = "", body } = message;
  out.u48(number).digest(id).u48(sentAt);
  return writeText(writeText(out, version), answerCommand).bytes(body);
}

/** The body is a view of the input. Throws {@link DecodeError}. */
export function readMessage(input: Reader): WaitingMessage {
  return {
    number: input.u48(),
    id: input.digest(),
    sentAt: input.u48(),
    version: readText(input),
    answerCommand: readText(input) || undefined,
    body: input.bytes(MESSAGE_SIZES.bodyBytesMax),
  };
}

/** Writes a text after its length. */
export function writeText(out: Writer, text: string): Writer {
  return out.bytes(encodeUtf8(text));
}

/** Throws {@link DecodeError}. */
export function readText(input: Reader): string {
  return decodeUtf8(input.bytes(input.remaining));
}
