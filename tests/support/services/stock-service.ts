import { fileURLToPath } from "node:url";
import { collection, defineService } from "destiny";
import { z } from "zod";

/** The module of the service, whose second version has a schema. */
export const STOCK_FILE: string = fileURLToPath(import.meta.url);

const declared = collection(z.object({ count: z.int().nonnegative() }));

/** The first version, which takes any count. */
export const unchecked = defineService({
  name: "stock",
  collections: { items: collection<{ count: number }>() },
  commands: {
    fill({ items }, [from, to]: [number, number]) {
      for (let count = from; count < to; count += 1) items.set(`item ${count}`, { count });
    },
    set: ({ items: { set } }, count: number) => set("nails", { count }),
    look: (_state, _, context) => Object.keys({ ...context }),
  },
  queries: { list: ({ items }) => Object.keys(items) },
});

// biome-ignore lint/style/noDefaultExport: a replica runs the default export.
export default defineService({
  name: "stock",
  version: 2,
  previous: unchecked,
  collections: { items: declared },
  commands: { set: ({ items }, count: number) => items.set("nails", { count }) },
  convertsFrom: 1,
  fromPrevious: "unchanged",
});
