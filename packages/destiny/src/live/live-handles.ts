import { resultOf } from "@destiny/client/calls/operation-result";
import type { Subscriber } from "@destiny/client/live/audience";
import { toHex } from "@destiny/core/wire/hex";
import { DestinyError, withCallId } from "../errors.ts";
import type { Transport } from "../transport.ts";
import { bindQueries } from "./bind-queries.ts";
import { SubscribedQuery } from "./subscribed-query.ts";
import { UsedObjects } from "./used-objects.ts";

export function subscriptionsIn({ subscriptions }: Transport): NonNullable<Transport["subscriptions"]> {
  if (subscriptions !== undefined) return subscriptions;
  throw new DestinyError("UNSUPPORTED", "this connection has no live queries");
}

/** Makes the function behind `db.live`. */
export function liveHandles(transport: Transport): (service: unknown) => unknown {
  const subscriptions = subscriptionsIn(transport);
  const known = new UsedObjects();
  return (service) =>
    bindQueries("live", service, (encode, { decode }) => {
      const operation = encode();
      const create = (): object =>
        new SubscribedQuery(
          (subscriber: Subscriber) => subscriptions.subscribe([operation], subscriber),
          ([outcome]) => decode(resultOf(outcome)),
          (error) => withCallId(error, transport.id, operation),
        );
      return known.get(toHex(operation), create);
    });
}
