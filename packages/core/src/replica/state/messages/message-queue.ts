import type { Digest } from "../../../kernel/ids.ts";

/** What a replica keeps in memory of a waiting message. */
export interface QueuedMessage {
  readonly number: number;
  /** The party whose call has sent the message. */
  readonly sender: Digest;
  readonly sentAt: number;
  /** The size of the message's entry. */
  readonly bytes: number;
}

/** The waiting messages of one channel to one organisation, by rising number. */
export class MessageQueue {
  bytes = 0;
  readonly #items: QueuedMessage[] = [];

  get size(): number {
    return this.#items.length;
  }

  /** The oldest message, or with -1 the newest. The queue must not be empty. */
  at(index: 0 | -1): QueuedMessage {
    return this.#items.at(index) as QueuedMessage;
  }

  /** The number must be above all in the queue. */
  add(message: QueuedMessage): void {
    this.#items.push(message);
    this.bytes += message.bytes;
  }

  find(number: number): QueuedMessage | undefined {
    const found = this.#items[this.#indexAfter(number - 1)];
    return found?.number === number ? found : undefined;
  }

  remove({ number, bytes }: QueuedMessage): void {
    this.#items.splice(this.#indexAfter(number - 1), 1);
    this.bytes -= bytes;
  }

  after(number: number, countMax: number): QueuedMessage[] {
    const first = this.#indexAfter(number);
    return this.#items.slice(first, first + countMax);
  }

  #indexAfter(number: number): number {
    let low = 0;
    let high = this.#items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#items[middle] as QueuedMessage).number > number) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
