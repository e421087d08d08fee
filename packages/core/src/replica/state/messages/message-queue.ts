import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { SortedList } from "../../../state-tree/sorted-list.ts";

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
  readonly #byNumber = new Map<number, QueuedMessage>();
  readonly #numbers = new SortedList<number>([], (one, other) => one - other);

  get size(): number {
    return this.#byNumber.size;
  }

  /** The queue must not be empty. */
  end(which: "oldest" | "newest"): QueuedMessage {
    const [number = 0] = this.#numbers.list({
      from: 0,
      to: undefined,
      reverse: which === "newest",
      limit: 1,
    });
    return this.#get(number);
  }

  add(message: QueuedMessage): void {
    this.#byNumber.set(message.number, message);
    this.#numbers.set(message.number, true);
    this.bytes += message.bytes;
  }

  has(number: number): boolean {
    return this.#byNumber.has(number);
  }

  /** The queue must have the message. */
  remove(number: number): QueuedMessage {
    const message = this.#get(number);
    this.#byNumber.delete(number);
    this.#numbers.set(number, false);
    this.bytes -= message.bytes;
    return message;
  }

  after(number: number, limit: number): QueuedMessage[] {
    const numbers = this.#numbers.list({ from: number + 1, to: undefined, reverse: false, limit });
    return numbers.map((each) => this.#get(each));
  }

  #get(number: number): QueuedMessage {
    return present(this.#byNumber.get(number), "a waiting message");
  }
}
