import { LOADED_PROTOCOLS } from "./catalogue.ts";
import type { InstanceId } from "./kernel/ids.ts";
import { invariant } from "./kernel/invariant.ts";
import { LIMITS } from "./wire/limits.ts";
import { COMMON_MESSAGES } from "./wire/peers/common-messages.ts";
import { type MessageEntry, type MessageTable, mergeTables } from "./wire/peers/message-table.ts";
import { type Message, type MessageKind, Proposal } from "./wire/peers/messages.ts";
import { DecodeError, Reader } from "./wire/reader.ts";
import { PROTOCOL_VERSION } from "./wire/statement.ts";
import type { Hash } from "./wire/value.ts";
import { Writer } from "./wire/writer.ts";

const entries: (MessageEntry | undefined)[] = [];
const served: MessageKind[] = [];
const proofs: MessageKind[] = [];
const states: MessageKind[] = [];

/**
 * All message types, indexed by kind. The table is an array because it is consulted for every message. It
 * grows when a protocol is loaded, so nothing may be derived from it while modules load.
 */
export const MESSAGES: readonly (MessageEntry | undefined)[] = entries;

/**
 * The kinds of log records that make up a decided slot, in the order in which they are sent to a peer: values
 * first, then proofs.
 */
export const SERVED_KINDS: readonly MessageKind[] = served;

/** The proofs among {@link SERVED_KINDS}. */
export const SERVED_PROOF_KINDS: readonly MessageKind[] = proofs;

/**
 * Kinds of which the log keeps one record per instance, under sequence number 0, whatever the watermark is.
 */
export const STATE_KINDS: readonly MessageKind[] = states;

/** The kinds of all messages whose table entry satisfies `applies`, in ascending order. */
export function kindsWhere(applies: (entry: MessageEntry) => boolean): readonly MessageKind[] {
  return [...MESSAGES.keys()].filter((kind) => {
    const entry = MESSAGES[kind];
    return entry !== undefined && applies(entry);
  });
}

/**
 * Adds messages to the table. Call it before creating any replica that sends them. Each kind must be unused,
 * or already have the same entry.
 */
export function addMessages(table: MessageTable): void {
  const merged = mergeTables(entries, table);
  const last = Math.max(...Object.keys(merged).map(Number));
  for (let kind = 0; kind <= last; kind += 1) entries[kind] = merged[kind];
  const kept = (as: MessageEntry["log"]): readonly MessageKind[] => kindsWhere(({ log }) => log === as);
  proofs.splice(0, proofs.length, ...kept("proof"));
  served.splice(0, served.length, ...kept("value"), ...proofs);
  states.splice(0, states.length, ...kept("state"));
}

addMessages(COMMON_MESSAGES);
for (const { ordering } of LOADED_PROTOCOLS.values()) addMessages(ordering.messages);

/** The content of a frame: a message and the instance to which it is addressed. */
export interface Frame {
  readonly instance: InstanceId;
  readonly message: Message;
}

/** Encodes a message. The bytes do not depend on the recipient, so a broadcast is encoded once. */
export function encodeFrame(instance: InstanceId, message: Message): Uint8Array {
  const entry = MESSAGES[message.kind];
  invariant(entry !== undefined, "every message is in the table of its protocol");
  const out = new Writer(frameCapacity(message)).u8(PROTOCOL_VERSION).u16(instance).u8(message.kind);
  entry.write(message, out);
  return out.finish();
}

/** Reads the instance id from a frame that this replica encoded, without decoding the message. */
export function instanceIn(frame: Uint8Array): InstanceId {
  return (frame[1] as number) | ((frame[2] as number) << 8);
}

/** Decodes a frame. Throws {@link DecodeError} unless it holds exactly one canonically encoded message. */
export function decodeFrame(bytes: Uint8Array, hash: Hash): Frame {
  if (bytes.length > LIMITS.frameBytesMax) throw new DecodeError("a frame above its limit");
  const input = new Reader(bytes);
  if (input.u8() !== PROTOCOL_VERSION) throw new DecodeError("another protocol version");
  const instance = input.u16();
  const kind = input.u8();
  const entry = MESSAGES[kind];
  if (entry === undefined) throw new DecodeError(`an unknown kind of message, ${kind}`);
  const message = entry.read(kind, input, hash, MESSAGES);
  input.end();
  return { instance, message };
}

function frameCapacity(message: Message): number {
  if (!(message instanceof Proposal)) return 256;
  return 512 + (message.value?.bytes.length ?? 0) + message.evidence.length * 256;
}
