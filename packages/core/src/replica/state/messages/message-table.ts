import { DIGEST_BYTES, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { Entries } from "../../../state-tree/entries.ts";
import {
  MESSAGE_SIZES,
  type MessageSummary,
  readMessage,
  readText,
  type WaitingMessage,
  writeMessage,
  writeText,
} from "../../../wire/clients/outgoing-messages.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import { MessageQueue, type QueuedMessage } from "./message-queue.ts";

/** An amount of waiting messages. */
export interface MessageLoad {
  readonly count: number;
  readonly bytes: number;
}

/**
 * What one party may have waiting for one organisation: 100,000 messages or 64 MiB (docs/design.md#outgoing-calls). It
 * decides results, so a change needs a feature level.
 */
const BACKLOG_LIMIT: MessageLoad = { count: 100_000, bytes: 67_108_864 };

/** About what a message's entry takes beside its body. */
export const MESSAGE_ENTRY_BYTES = 128;

/** The first byte of a key. */
const Kind = { Recipient: 0, Message: 1 } as const;
const NO_LOAD: MessageLoad = { count: 0, bytes: 0 };

/** The waiting messages of one channel to one organisation, without their contents. */
export interface Backlog extends MessageLoad {
  readonly organisation: string;
  readonly channel: string;
  /** The agreed time at which the oldest was sent. */
  readonly oldestAt: number;
  /** The largest part of {@link BACKLOG_LIMIT} that one party has used for this organisation, in all channels. */
  readonly fill: number;
  /** As in {@link MessageSummary}. */
  readonly isHeld: boolean;
}

/** A message that a command has sent. */
export interface SentMessage extends Omit<WaitingMessage, "number"> {
  readonly to: string;
  readonly channel: string;
  /** The party of the command's caller. */
  readonly sender: Digest;
}

export interface MessageTableOptions {
  /** Whether the cluster has keys or users with this name. */
  readonly knows: (organisation: string) => boolean;
  readonly partyOf: (caller: Digest) => Digest;
  /** As `Invocation.restoreMark`. */
  readonly restoreMark: () => number;
  /** {@link BACKLOG_LIMIT} if absent. */
  readonly limit?: MessageLoad | undefined;
}

/** The state of one organisation. Only the first two members are stored as such. */
class Recipient {
  lastNumber = 0;
  /** The mark of the last restore that the organisation has confirmed. */
  confirmedMark = 0;
  readonly queues: Map<string, MessageQueue> = new Map();
  readonly loads: Map<Digest, MessageLoad> = new Map();
}

/** The messages that wait for their organisations' gateways: one entry of the tree for each, and their order in memory. */
export class MessageTable implements DirectPart {
  readonly part: Part = Part.Messages;
  readonly knows: MessageTableOptions["knows"];
  readonly partyOf: MessageTableOptions["partyOf"];
  /** What the messages take in the state tree. */
  storedBytes = 0;
  readonly #restoreMark: () => number;
  readonly #limit: MessageLoad;
  readonly #recipients = new Map<string, Recipient>();
  #entries: Entries | null = null;

  constructor({ knows, partyOf, restoreMark, limit = BACKLOG_LIMIT }: MessageTableOptions) {
    this.knows = knows;
    this.partyOf = partyOf;
    this.#restoreMark = restoreMark;
    this.#limit = limit;
  }

  open(entries: Entries): void {
    this.#entries = entries;
    this.#recipients.clear();
    this.storedBytes = 0;
    for (const { key, value } of entries.entries()) {
      const name = new Reader(key.subarray(1));
      const to = readText(name);
      const input = new Reader(value);
      if (key[0] === Kind.Recipient)
        Object.assign(this.#recipientOf(to), { lastNumber: input.u48(), confirmedMark: input.u48() });
      else this.#enqueue(to, readText(name), queuedOf(input.digest(), readMessage(input)));
    }
  }

  /** By organisation, and then by channel. */
  get backlogs(): Backlog[] {
    return byName(this.#recipients).flatMap(([organisation, { queues, loads }]) => {
      const fill = Math.max(0, ...[...loads.values()].map((load) => this.#fillOf(load)));
      return byName(queues).map(([channel, queue]) => ({
        organisation,
        channel,
        count: queue.size,
        bytes: queue.bytes,
        oldestAt: queue.end("oldest").sentAt,
        fill,
        isHeld: this.isHeld(organisation),
      }));
    });
  }

  /** The part of the limit that a party's messages to an organisation would take with these further ones. */
  fillWith(sender: Digest, to: string, added: MessageLoad): number {
    const { count, bytes } = this.#recipients.get(to)?.loads.get(sender) ?? NO_LOAD;
    return this.#fillOf({ count: count + added.count, bytes: bytes + added.bytes });
  }

  /** Whether the cluster was restored, and the organisation has not confirmed that. */
  isHeld(organisation: string): boolean {
    return this.#restoreMark() !== (this.#recipients.get(organisation)?.confirmedMark ?? 0);
  }

  confirm(organisation: string): void {
    if (!this.isHeld(organisation)) return;
    this.#recipientOf(organisation).confirmedMark = this.#restoreMark();
    this.#saveRecipient(organisation);
  }

  summaryFor(organisation: string): MessageSummary {
    const queues = byName(this.#recipients.get(organisation)?.queues ?? new Map<string, MessageQueue>());
    const channels = queues.map(([channel, queue]) => ({
      channel,
      count: queue.size,
      last: queue.end("newest").number,
    }));
    return { organisation, isHeld: this.isHeld(organisation), channels };
  }

  /** The oldest messages after a number, as many as a page takes. */
  pageOf(to: string, channel: string, after: number, countMax: number): WaitingMessage[] {
    const queue = this.#recipients.get(to)?.queues.get(channel);
    const page: WaitingMessage[] = [];
    let bytes = 0;
    for (const queued of queue?.after(after, Math.min(countMax, MESSAGE_SIZES.pageCountMax)) ?? []) {
      if (bytes >= MESSAGE_SIZES.pageBytes) break;
      bytes += queued.bytes;
      page.push(this.#read(to, channel, queued.number));
    }
    return page;
  }

  find(to: string, channel: string, number: number): WaitingMessage | undefined {
    const queue = this.#recipients.get(to)?.queues.get(channel);
    return queue?.has(number) ? this.#read(to, channel, number) : undefined;
  }

  /** All messages, by organisation, channel and number. */
  *all(): Generator<WaitingMessage & Pick<SentMessage, "to" | "channel">> {
    for (const [to, { queues }] of byName(this.#recipients))
      for (const [channel, queue] of byName(queues))
        for (const { number } of queue.after(0, queue.size))
          yield { to, channel, ...this.#read(to, channel, number) };
  }

  add({ to, channel, sender, ...content }: SentMessage): void {
    const recipient = this.#recipientOf(to);
    // Numbers go on rising after a restore, although the lost cluster has given out further ones.
    recipient.lastNumber = Math.max(recipient.lastNumber, this.#restoreMark()) + 1;
    this.#saveRecipient(to);
    const message = { ...content, number: recipient.lastNumber };
    const value = writeMessage(new Writer().digest(sender), message).finish();
    this.#open.put(keyOf(to, channel, message.number), value);
    this.#enqueue(to, channel, queuedOf(sender, message));
  }

  /** Removes a message that {@link find} finds. */
  remove(to: string, channel: string, number: number): void {
    const recipient = this.#recipientOf(to);
    const queue = present(recipient.queues.get(channel), "the queue of a waiting message");
    const queued = queue.remove(number);
    this.#open.delete(keyOf(to, channel, number));
    if (queue.size === 0) recipient.queues.delete(channel);
    this.#count(recipient, queued, -1);
  }

  get #open(): Entries {
    return present(this.#entries, "an open table of messages");
  }

  #fillOf({ count, bytes }: MessageLoad): number {
    return Math.max(count / this.#limit.count, bytes / this.#limit.bytes);
  }

  #recipientOf(organisation: string): Recipient {
    const recipient = this.#recipients.get(organisation) ?? new Recipient();
    this.#recipients.set(organisation, recipient);
    return recipient;
  }

  #saveRecipient(organisation: string): void {
    const { lastNumber, confirmedMark } = this.#recipientOf(organisation);
    this.#open.put(
      writeText(new Writer().u8(Kind.Recipient), organisation).finish(),
      new Writer(12).u48(lastNumber).u48(confirmedMark).finish(),
    );
  }

  #read(to: string, channel: string, number: number): WaitingMessage {
    const stored = present(this.#open.get(keyOf(to, channel, number), true), "the entry of a message");
    return readMessage(new Reader(new Uint8Array(stored.subarray(DIGEST_BYTES))));
  }

  #enqueue(to: string, channel: string, queued: QueuedMessage): void {
    const recipient = this.#recipientOf(to);
    const queue = recipient.queues.get(channel) ?? new MessageQueue();
    recipient.queues.set(channel, queue);
    queue.add(queued);
    this.#count(recipient, queued, 1);
  }

  #count({ loads }: Recipient, { sender, bytes }: QueuedMessage, sign: 1 | -1): void {
    const before = loads.get(sender) ?? NO_LOAD;
    if (before.count + sign === 0) loads.delete(sender);
    else loads.set(sender, { count: before.count + sign, bytes: before.bytes + sign * bytes });
    this.storedBytes += sign * bytes;
  }
}

function keyOf(to: string, channel: string, number: number): Uint8Array {
  return writeText(writeText(new Writer().u8(Kind.Message), to), channel)
    .u48(number)
    .finish();
}

function queuedOf(sender: Digest, { number, sentAt, body }: WaitingMessage): QueuedMessage {
  return { number, sender, sentAt, bytes: MESSAGE_ENTRY_BYTES + body.length };
}

/** A map's own order depends on when the replica has last started. */
function byName<Value>(map: ReadonlyMap<string, Value>): [string, Value][] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}
