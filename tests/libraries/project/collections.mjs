import { collection, defineService } from "destiny";
import { newOrder, USES } from "./uses.mjs";

export const service = defineService({
  name: "collections",
  collections: { orders: collection() },
  initial: ({ orders }) => orders.set("a", newOrder()),
  commands: {
    value({ orders }, { use }) {
      const order = orders.get("a");
      orders.set("a", newOrder());
      return [USES[use](order), order];
    },
  },
  queries: { frozenValue: ({ orders }, { use }) => [USES[use](orders.get("a")), orders.get("a")] },
});
