import { OperationFailedError } from "@destiny/client/calls/operation-result";
import { errorText } from "@destiny/core/kernel/thrown";
import {
  decodeMessageSummary,
  type MessageSummary,
  type WaitingMessage,
} from "@destiny/core/wire/clients/outgoing-messages";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { REAL_TIMING, type Timing } from "@destiny/system/time/running-time";
import type { GatewayBackend } from "../backend/backend.ts";
import { ChannelDelivery } from "./channel-delivery.ts";
import { bytesOfMessageOperation, Mailbox } from "./mailbox.ts";
import { type Posted, postMessage } from "./post-message.ts";
import type { DeliverySettings, Receiver } from "./settings.ts";

const CLUSTER_DEADLINE_MILLIS = 30_000;

export interface DeliveryOptions {
  readonly settings: DeliverySettings;
  /** Verifies all answers, under a key with the organisation's name. */
  readonly backend: Pick<GatewayBackend, "execute" | "reads" | "subscriptions">;
  /** The real time if absent. */
  readonly timing?: Pick<Timing, "runningMillis" | "Countdown">;
  readonly warn: (text: string) => void;
  /** Called after each request to a receiver. */
  readonly onPosted?: (channel: string, outcome: Posted["outcome"]) => void;
}

/**
 * Delivers the messages of one organisation. It learns of new ones by a live query, so it sends nothing while there
 * are none. All that must outlast the process is in the cluster.
 */
export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #mailbox: Mailbox;
  readonly #channels = new Map<string, ChannelDelivery>();
  readonly #warned = new Set<string>();
  readonly #stop = new AbortController();
  readonly #unsubscribe: () => void;

  constructor(options: DeliveryOptions) {
    this.#options = options;
    this.#mailbox = new Mailbox(options.backend, CLUSTER_DEADLINE_MILLIS);
    this.#unsubscribe = this.#subscribe();
  }

  /** Ends the requests under way. Their messages stay in the cluster. */
  close(): void {
    this.#unsubscribe();
    for (const channel of this.#channels.values()) channel.close();
    this.#stop.abort();
  }

  #subscribe(): () => void {
    const warn = (error: unknown): void => this.#warnOnce(`no messages are delivered: ${errorText(error)}`);
    return this.#options.backend.subscriptions.subscribe([bytesOfMessageOperation({ type: "summary" })], {
      next: ([outcome]) => this.#onOutcome(outcome as Outcome),
      // The administrators may yet admit the key.
      onRefused: warn,
      end: warn,
    });
  }

  #onOutcome(outcome: Outcome): void {
    if (outcome.ok) return this.#onSummary(decodeMessageSummary(outcome.result));
    const cause =
      outcome.code === OutcomeCode.Malformed
        ? "the cluster needs feature level 10: run destiny upgrade"
        : new OperationFailedError(outcome.code, outcome.text).message;
    this.#warnOnce(`no messages are delivered: ${cause}`);
  }

  #onSummary({ organisation, isHeld, channels }: MessageSummary): void {
    if (isHeld)
      return this.#warnOnce(
        "the cluster was restored from an export, so no messages are delivered until you run destiny messages confirm",
      );
    for (const { channel, last } of channels) {
      const receiver = this.#options.settings.get(channel);
      if (receiver === undefined)
        this.#warnOnce(
          `messages of the channel ${channel} wait, and the file of --deliver lacks that channel`,
        );
      else (this.#channels.get(channel) ?? this.#open(organisation, channel, receiver)).deliverUpTo(last);
    }
  }

  #open(organisation: string, channel: string, receiver: Receiver): ChannelDelivery {
    const { timing = REAL_TIMING, warn, onPosted } = this.#options;
    const post = async (message: WaitingMessage): Promise<Posted> => {
      const posted = await postMessage(receiver, { ...message, organisation, channel }, this.#stop.signal);
      onPosted?.(channel, posted.outcome);
      return posted;
    };
    const opened = new ChannelDelivery({ channel, mailbox: this.#mailbox, post, timing, warn });
    this.#channels.set(channel, opened);
    return opened;
  }

  #warnOnce(text: string): void {
    if (!this.#warned.has(text)) this.#options.warn(text);
    this.#warned.add(text);
  }
}
