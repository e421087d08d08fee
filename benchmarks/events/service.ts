import { defineService, event } from "destiny";

/** Emits one event for each command. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "ticker",
  initial: () => ({}),
  events: { price: event<{ index: number; symbol: string; price: number }>() },
  commands: {
    publish(_state, index: number, context) {
      context.emit("price", { index, symbol: "DSTNY", price: index % 997 });
    },
  },
});
