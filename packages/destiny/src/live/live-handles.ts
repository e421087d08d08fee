import { toHex } from "@destiny/core/wire/hex";
import { DestinyError, withCallId } from "../errors.ts";
import type { Transport } from "../transport.ts";
import { bindQueries } from "./bind-queries.ts";
import { SubscribedQuery } from "./subscribed-query.ts";

/**
 * Makes the function behind `db.live`. Equal calls give the same object while anybody uses it, so a component
 * keeps its subscription from one rendering to the next.
 */
export function liveHandles({ subscriptions, id }: Transport): (service: unknown) => unknown {
  if (subscriptions === undefined)
    throw new DestinyError("UNSUPPORTED", "this connection has no live queries");
  const known = new Map<string, WeakRef<object>>();
  const collected = new FinalizationRegistry<string>(
    (name) => known.get(name)?.deref() ?? known.delete(name),
  );
  return (service) =>
    bindQueries("live", service, (encode, { decode }) => {
      const operation = encode();
      const name = toHex(operation);
      const earlier = known.get(name)?.deref();
      if (earlier !== undefined) return earlier;
      const query = new SubscribedQuery(
        (subscriber) => subscriptions.subscribe([operation], subscriber),
        decode,
        (error) => withCallId(error, id, operation),
      );
      known.set(name, new WeakRef(query));
      collected.register(query, name);
      return query;
    });
}
