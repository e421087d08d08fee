import "zod/compile";
import { collection, command, defineService, query } from "destiny";
import { z } from "zod";

const Entry = z.object({ number: z.int(), amount: z.number() });

/** Appends entries without looking for duplicates, so that a repeated or displaced row shows in the totals. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "entries",
  roles: ["clerk"],
  collections: {
    entries: collection<{ amount: number; displaced: number }>()
      .withKey("number")
      .withSums("amount", "displaced"),
  },
  commands: {
    addAll: command({ anyone: true, argument: z.array(Entry) }, ({ entries }, rows) => {
      for (const row of rows) entries.insert(entries.size, entryOf(row, entries.size));
    }),
    add: command({ role: "clerk", argument: Entry }, ({ entries }, row) => {
      entries.insert(entries.size, entryOf(row, entries.size));
    }),
  },
  queries: {
    totals: query({ anyone: true }, ({ entries }) => ({
      count: entries.size,
      amount: entries.sum("amount"),
      displaced: entries.sum("displaced"),
    })),
  },
});

function entryOf({ number, amount }: z.infer<typeof Entry>, position: number) {
  if (amount < 0) throw new Error("the amount is negative");
  return { amount: 100 * amount, displaced: Number(number !== position) };
}
