import { OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import {
  decodeMessagePage,
  decodeMessageSummary,
  encodeMessageOperation,
  type MessageOperation,
  onlyReadsMessages,
  textOfMessageId,
  type WaitingMessage,
} from "@destiny/core/wire/clients/outgoing-messages";
import { ChannelDelivery } from "@destiny/gateway/delivery/channel-delivery";
import type { Posted } from "@destiny/gateway/delivery/post-message";
import { pause } from "@destiny/system/time/waits";
import { Connection } from "../connection.ts";
import type { Stage } from "../stage.ts";
import type { Body } from "./journal.ts";
import type { Delivery } from "./judge-messages.ts";
import { CHANNEL } from "./service.ts";

/** The chance of each fault of a courier. */
const FAULT = 0.1;
const REPEAT_MILLIS_MAX = 800;

/** The shipped delivery of an organisation's gateway, with a receiver in the place of HTTP. */
export class Courier {
  readonly organisation: string;
  readonly connection: Connection;
  readonly #stage: Stage;
  readonly #deliveries: Delivery[];
  #delivery: ChannelDelivery;

  /** All couriers add to one list of deliveries. */
  constructor(stage: Stage, organisation: string, deliveries: Delivery[]) {
    this.organisation = organisation;
    this.connection = new Connection(stage);
    this.#stage = stage;
    this.#deliveries = deliveries;
    this.#delivery = this.#start();
  }

  /** Looks for new messages, and begins to deliver them. Resolves with whether none is waiting. */
  async look(): Promise<boolean> {
    if (this.#suffers("restart of a gateway")) {
      this.close();
      this.#delivery = this.#start();
    }
    const summary = await this.#run({ type: "summary" }).then(decodeMessageSummary, () => undefined);
    for (const { last } of summary?.channels ?? []) this.#delivery.deliverUpTo(last);
    return summary?.channels.length === 0;
  }

  close(): void {
    this.#delivery.close();
  }

  #start(): ChannelDelivery {
    return new ChannelDelivery({
      channel: CHANNEL,
      timing: this.connection.client.timing,
      warn() {},
      post: async (message) => this.#receive(message),
      mailbox: {
        page: (channel, after, countMax) =>
          this.#run({ type: "page", channel, after, countMax }).then(decodeMessagePage),
        acknowledge: (channel, number, answer) =>
          this.#acknowledge({ type: "acknowledge", channel, number, answer }),
      },
    });
  }

  #receive({ id, body }: WaitingMessage): Posted {
    const answer = this.#deliveries.length;
    this.#deliveries.push({
      id: textOfMessageId(id),
      to: this.organisation,
      body: decodeJson(body) as Body,
      answer,
    });
    if (this.#suffers("lost answer of a receiver"))
      return { outcome: "unavailable", cause: "its answer is lost" };
    return { outcome: "delivered", answer: encodeJson(answer) };
  }

  async #acknowledge(operation: MessageOperation): Promise<boolean> {
    const { timing, random } = this.#stage;
    if (this.#suffers("lost acknowledgement")) throw new Error("the acknowledgement is lost");
    if (this.#suffers("repeated acknowledgement"))
      pause(timing, random.below(REPEAT_MILLIS_MAX))
        .then(() => this.#run(operation))
        .catch(() => undefined);
    return (await this.#run(operation))[0] === 1;
  }

  /** The delivery repeats whatever fails, so an error that the library does not document ends the run here. */
  #run(operation: MessageOperation): Promise<Uint8Array> {
    const kind = onlyReadsMessages(operation) ? OperationKind.Query : OperationKind.Command;
    const result = this.connection.execute(kind, encodeMessageOperation(operation));
    this.connection.isAnswered(result.then(() => undefined)).catch(this.#stage.fail);
    return result;
  }

  #suffers(fault: string): boolean {
    const { isTroubled, random, tally } = this.#stage;
    const happens = isTroubled && random.chance(FAULT);
    if (happens) tally.fault(fault);
    return happens;
  }
}
