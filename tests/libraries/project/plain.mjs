import { defineService } from "destiny";
import { newOrder, USES } from "./uses.mjs";

export const service = defineService({
  name: "plain",
  initial: () => ({ order: newOrder() }),
  commands: {
    argument: (_state, { use, order }) => [USES[use](order), order],
    state(state, { use }) {
      const { order } = state;
      state.order = newOrder();
      return [USES[use](order), order];
    },
  },
});
