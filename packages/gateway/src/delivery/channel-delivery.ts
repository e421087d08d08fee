import { Heap, type HeapItem } from "@destiny/core/kernel/containers/heap";
import { errorText } from "@destiny/core/kernel/thrown";
import { textOfMessageId, type WaitingMessage } from "@destiny/core/wire/clients/outgoing-messages";
import type { Timing } from "@destiny/system/time/running-time";
import type { Mailbox } from "./mailbox.ts";
import type { Posted } from "./post-message.ts";

/** The requests under way for one channel. Repeats get half of them, so that new messages always have room. */
const REQUESTS_MAX = 8;
const PAGE_COUNT = 64;
/** An older page may have messages that were acknowledged or dismissed meanwhile. */
const PAGE_MILLIS_MAX = 5_000;
const FIRST_PAUSE_MILLIS = 1_000;
const MESSAGE_PAUSE_MILLIS_MAX = 600_000;
const CHANNEL_PAUSE_MILLIS_MAX = 30_000;
/** The receiver counts as down after it was unavailable for so many new messages in a row. */
const OUTAGE_MESSAGES = 8;

export interface ChannelOptions {
  readonly channel: string;
  readonly mailbox: Pick<Mailbox, "page" | "acknowledge">;
  readonly post: (message: WaitingMessage) => Promise<Posted>;
  readonly timing: Pick<Timing, "runningMillis" | "Countdown">;
  readonly warn: (text: string) => void;
}

/** A message whose attempts have failed. Its content stays in the cluster. */
interface Repeat extends HeapItem {
  readonly number: number;
  readonly failures: number;
  readonly dueAt: number;
}

/**
 * Delivers the messages of one channel. Each message has its own pauses, so one that is refused delays no other. While
 * the receiver is down, one request at a time probes it, whatever the size of the backlog.
 */
export class ChannelDelivery {
  readonly #options: ChannelOptions;
  readonly #repeats = new Heap<Repeat>((a, b) => a.dueAt < b.dueAt);
  /** The number of the newest message that the cluster has reported, and of the newest that has had an attempt. */
  #last = 0;
  #begun = 0;
  #page: WaitingMessage[] = [];
  #pageAt = 0;
  #isReading = false;
  #readFailures = 0;
  #running = 0;
  #repeating = 0;
  /** The attempts in a row that count towards an outage. */
  #unanswered = 0;
  #pausedUntil = 0;
  #timer: { stop(): void } | undefined;
  #isClosed = false;

  constructor(options: ChannelOptions) {
    this.#options = options;
  }

  /** Delivers the messages up to this number. */
  deliverUpTo(last: number): void {
    this.#last = Math.max(this.#last, last);
    this.#advance();
  }

  /** Begins no further attempt. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.stop();
  }

  get #isDown(): boolean {
    return this.#unanswered >= OUTAGE_MESSAGES;
  }

  /** Begins all that may begin. Called after every event. */
  #advance(): void {
    this.#timer?.stop();
    if (this.#isClosed) return;
    const now = this.#options.timing.runningMillis();
    if (now < this.#pausedUntil) return this.#wakeIn(this.#pausedUntil - now);
    if (now - this.#pageAt > PAGE_MILLIS_MAX) this.#page = [];
    while (this.#running < (this.#isDown ? 1 : REQUESTS_MAX)) if (!this.#beginNext(now)) return;
  }

  /** Begins an attempt. If there is none to begin, arranges for the next and returns false. */
  #beginNext(now: number): boolean {
    const hasNew = this.#begun < this.#last;
    // A new message is the better probe, because a repeated one may itself be the cause.
    const mayRepeat = this.#isDown ? !hasNew : this.#repeating < REQUESTS_MAX / 2;
    const repeat = mayRepeat ? this.#repeats.first : undefined;
    if (repeat !== undefined && repeat.dueAt <= now) {
      this.#repeats.remove(repeat);
      void this.#attempt(repeat.number, repeat.failures);
      return true;
    }
    const message = this.#page.shift();
    if (message !== undefined) {
      this.#begun = message.number;
      void this.#attempt(message.number, 0, message);
      return true;
    }
    if (hasNew && !this.#isReading) void this.#readPage();
    if (repeat !== undefined) this.#wakeIn(repeat.dueAt - now);
    return false;
  }

  #wakeIn(millis: number): void {
    this.#timer = new this.#options.timing.Countdown(millis, () => this.#advance());
  }

  #pause(failures: number): void {
    this.#pausedUntil = this.#options.timing.runningMillis() + pauseAfter(failures, CHANNEL_PAUSE_MILLIS_MAX);
  }

  async #readPage(): Promise<void> {
    const { mailbox, channel, timing, warn } = this.#options;
    const last = this.#last;
    this.#isReading = true;
    try {
      this.#page = await mailbox.page(channel, this.#begun, PAGE_COUNT);
      this.#pageAt = timing.runningMillis();
      this.#readFailures = 0;
      if (this.#page.length === 0) this.#begun = Math.max(this.#begun, last);
    } catch (error) {
      this.#readFailures += 1;
      this.#pause(this.#readFailures);
      if (!this.#isClosed) warn(`the messages of the channel ${channel} cannot be read: ${errorText(error)}`);
    }
    this.#isReading = false;
    this.#advance();
  }

  /** A repeat has no `message`, and reads it again: another gateway may have delivered it. */
  async #attempt(number: number, failures: number, message?: WaitingMessage): Promise<void> {
    const { channel, timing, warn } = this.#options;
    const isRepeat = message === undefined;
    this.#running += 1;
    this.#repeating += Number(isRepeat);
    const cause = await this.#deliver(number, message).catch(
      (error) => `the cluster has failed or refused: ${errorText(error)}`,
    );
    this.#running -= 1;
    this.#repeating -= Number(isRepeat);
    if (cause !== null && !this.#isClosed) {
      const millis = pauseAfter(failures + 1, MESSAGE_PAUSE_MILLIS_MAX);
      this.#repeats.add({
        number,
        failures: failures + 1,
        dueAt: timing.runningMillis() + millis,
        index: -1,
      });
      // A long outage would otherwise fill the log.
      if (Number.isInteger(Math.log2(failures + 1)))
        warn(`attempt ${failures + 1} for message ${number} of the channel ${channel} has failed: ${cause}`);
    }
    this.#advance();
  }

  /** Returns why the message must be tried again, or null. */
  async #deliver(number: number, known: WaitingMessage | undefined): Promise<string | null> {
    const { mailbox, channel, post } = this.#options;
    const message = known ?? (await mailbox.page(channel, number - 1, 1))[0];
    if (message?.number !== number) return null;
    const posted = await post(message);
    if (posted.outcome !== "unavailable") this.#unanswered = 0;
    else if (known !== undefined || this.#isDown) this.#unanswered += 1;
    if (this.#isDown) this.#pause(this.#unanswered - OUTAGE_MESSAGES + 1);
    if (posted.outcome !== "delivered")
      return `the receiver has not taken ${textOfMessageId(message.id)}: ${posted.cause}`;
    await mailbox.acknowledge(channel, number, posted.answer);
    return null;
  }
}

function pauseAfter(failures: number, millisMax: number): number {
  return Math.min(FIRST_PAUSE_MILLIS * 2 ** (failures - 1), millisMax);
}
