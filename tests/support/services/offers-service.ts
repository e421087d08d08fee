import { collection, command, defineService, sealed } from "destiny";
import { z } from "zod";

const Price = sealed("price", z.int());

/** Keeps each sealed price as a member of one entry, and as the whole of another. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export
export default defineService({
  name: "offers",
  roles: ["clerk", "viewer"],
  collections: { offers: collection(z.object({ price: Price })), prices: collection(Price) },
  commands: {
    add: command({ role: "clerk" }, (_, text) => text),
    offer: command(
      { anyone: true, argument: z.object({ id: z.string(), price: Price }) },
      ({ offers, prices }, { id, price }) => {
        Price.require(price, { entry: "7" });
        offers.set(id, { price });
        prices.set(id, price);
      },
    ),
  },
});
