import { collection, command, defineService, sealed } from "destiny";
import { z } from "zod";

/** A bid's price. */
export const Price = sealed("price", z.int().positive());

// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "sealed-bids",
  collections: { bids: collection(z.object({ price: Price })) },
  commands: {
    bid: command(z.object({ id: z.string(), price: Price }), ({ bids }, { id, price }) => {
      Price.require(price, { entry: id });
      bids.set(id, { price });
    }),
    share: command(Price.grant, ({ bids }, grant) => {
      const bid = bids.get(grant.entry);
      if (bid !== undefined) bid.price = Price.addReaders(bid.price, grant);
    }),
    countReaders: command(z.array(z.string()), ({ bids }, ids) =>
      ids.reduce((sum, id) => {
        const bid = bids.get(id);
        return bid === undefined ? sum : sum + Price.readersOf(bid.price).length;
      }, 0),
    ),
  },
  queries: {
    price: ({ bids }, id: string) => {
      const bid = bids.get(id);
      if (bid === undefined) throw new Error("no such bid");
      return bid.price;
    },
  },
});
