import type { Client } from "@destiny/client/calls/client";
import { subscriptionsOf } from "@destiny/client/live/client-subscriptions";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import type { Outcome } from "@destiny/core/wire/clients/reply";

/** A query's name and argument. */
export type QueryCall = readonly [name: string, argument: Json];

/** The live queries of a client, which tell whether an outcome has come from pushes or from a read. */
export class CountedSubscriptions {
  /** The reads that the live queries have begun. */
  reads = 0;
  readonly client: Client;
  readonly #subscriptions: ReturnType<typeof subscriptionsOf>;
  /** By operation: the time at which its last read was answered. */
  readonly #readAt = new Map<string, number>();

  constructor(client: Client) {
    const execute = client.calls.execute.bind(client.calls);
    client.calls.execute = (operation, options) => {
      const executed = execute(operation, options);
      if (options.lane === "live") this.reads += 1;
      const note = (): void => void this.#readAt.set(operation.join(), client.timing.runningMillis());
      executed.then(note, () => undefined);
      return executed;
    };
    this.client = client;
    this.#subscriptions = subscriptionsOf(client);
  }

  catchUp(): Promise<void> {
    return this.#subscriptions.catchUp();
  }

  /** Returns the function that ends the subscription. `end` also gets refusals of the key. */
  subscribe(
    call: QueryCall,
    next: (outcome: Outcome, isPushed: boolean) => void,
    end: (error: unknown) => void,
  ): () => void {
    const operation = encodeOperation(OperationKind.Query, encodeJson([...call]));
    const isPushed = (): boolean => this.#readAt.get(operation.join()) !== this.client.timing.runningMillis();
    return this.#subscriptions.subscribe([operation], {
      next: ([outcome]) => next(outcome as Outcome, isPushed()),
      onRefused: end,
      end,
    });
  }
}
