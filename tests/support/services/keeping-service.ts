import { collection, defineService, query } from "destiny";
import { z } from "zod";

const RATES = { wind: { cents: 35 } };
const squares = new Map<number, number>();
let kept: { total?: number; size?: number; first?: string } = {};

/** A service whose command clears the caches of its queries. */
export const keeping = defineService({
  name: "keeping",
  collections: { items: collection<{ price: number }>().withIndexes({ byPrice: ({ price }) => price }) },
  commands: {
    add({ items }, price: number) {
      items.set(String(items.size), { price });
      kept = {};
    },
  },
  queries: {
    total: ({ items }) =>
      (kept.total ??= [...items.entries()].reduce((sum, [, { price }]) => sum + price, 0)),
    size: ({ items: { size } }) => (kept.size ??= size),
    harmless: query(z.object({ root: z.number() }), ({ items }, { root }) => {
      squares.set(root, squares.get(root) ?? root * root);
      return [
        squares.get(root),
        RATES.wind.cents,
        items.get("0") ?? null,
        [...items.keys()],
        items.index("byPrice").page(),
      ];
    }),
  },
});

export const keepingPlain = defineService({
  name: "keeping-plain",
  initial: () => ({ names: ["first"] }),
  commands: {},
  queries: { first: (state) => (kept.first ??= state.names.join()) },
});
