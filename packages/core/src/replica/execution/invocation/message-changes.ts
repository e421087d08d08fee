import type { Digest } from "../../../kernel/ids.ts";
import type { OutgoingMessage, SendingResult } from "../../../service/interface/invocation.ts";
import { MESSAGE_SIZES, textOfMessageId, writeText } from "../../../wire/clients/outgoing-messages.ts";
import type { Hash } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";
import {
  MESSAGE_ENTRY_BYTES,
  type MessageLoad,
  type MessageTable,
  type SentMessage,
} from "../../state/messages/message-table.ts";
import { INVOCATION_LIMITS } from "./limits.ts";

/** Scheduled commands, and those that also send to an organisation with room, may fill a backlog to this multiple of its limit. */
const FILL_MAX = 2;
const NAME_SHOWN_MAX = 64;

/** The command that sends. */
interface Sending {
  readonly caller: Digest;
  /** As `Invocation.id`. */
  readonly id: Digest;
  readonly time: number;
}

/** The messages that the running command has sent. The table does not change before {@link commit}. */
export class MessageChanges {
  addedBytes = 0;
  readonly #table: MessageTable;
  readonly #hash: Hash;
  readonly #command: Sending;
  readonly #added: SentMessage[] = [];
  readonly #loads = new Map<string, MessageLoad>();

  constructor(table: MessageTable, hash: Hash, command: Sending) {
    this.#table = table;
    this.#hash = hash;
    this.#command = command;
  }

  /** Implements `Invocation.send`. */
  add(message: OutgoingMessage): SendingResult {
    const { to, channel, body, version, answerCommand } = message;
    const bytes = MESSAGE_ENTRY_BYTES + body.length;
    this.#checkLimits(message, bytes);
    const sender = this.#table.partyOf(this.#command.caller);
    const before = this.#loads.get(to);
    const load = { count: (before?.count ?? 0) + 1, bytes: (before?.bytes ?? 0) + bytes };
    const fill = this.#table.fillWith(sender, to, load);
    const refusal =
      fill > 1
        ? `the backlog of messages to ${JSON.stringify(to)} is full: its gateway must deliver them`
        : null;
    if (refusal !== null && fill > FILL_MAX) throw new Error(refusal);

    const id = this.#idOf(message);
    const sentAt = this.#command.time;
    this.#added.push({ to, channel, sender, id, sentAt, version, answerCommand, body: new Uint8Array(body) });
    this.#loads.set(to, load);
    this.addedBytes += bytes;
    return { id: textOfMessageId(id), refusal };
  }

  commit(): void {
    for (const message of this.#added) this.#table.add(message);
  }

  #checkLimits({ to, body }: OutgoingMessage, bytes: number): void {
    const { messagesMax, messagesBytesMax } = INVOCATION_LIMITS;
    const { bodyBytesMax } = MESSAGE_SIZES;
    if (!this.#table.knows(to)) {
      const name = JSON.stringify(to.slice(0, NAME_SHOWN_MAX));
      throw new Error(`send: the cluster has no organisation and no key with the name ${name}`);
    }
    if (body.length > bodyBytesMax)
      throw new Error(`send: the message has ${body.length} bytes, and may have ${bodyBytesMax}`);
    if (this.#added.length >= messagesMax)
      throw new Error(`a command can send at most ${messagesMax} messages`);
    if (this.addedBytes + bytes > messagesBytesMax)
      throw new Error(`the messages of a command can have at most ${messagesBytesMax} bytes together`);
  }

  /**
   * The id covers the content, and no position in the order. So a restored cluster that runs a scheduled command again
   * gives an equal message the same id, and any other message another.
   */
  #idOf({ to, channel, key, body }: OutgoingMessage): Digest {
    const out = writeText(new Writer(), "destiny message");
    if (key === undefined) out.u8(0).digest(this.#command.id).u32(this.#countTo(to, channel));
    else writeText(out.u8(1), key);
    return this.#hash(writeText(writeText(out, to), channel).raw(body).finish());
  }

  /** Messages to others do not count, so that their absence after a restore changes no id. */
  #countTo(to: string, channel: string): number {
    return this.#added.filter((each) => each.to === to && each.channel === channel).length;
  }
}
