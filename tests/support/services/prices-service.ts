import { fileURLToPath } from "node:url";
import { collection, defineService } from "destiny";

/** The path of this file, for `--program`. */
export const PRICES_FILE: string = fileURLToPath(import.meta.url);

/** The price for which the conversion to version 2 fails. */
export const BAD_PRICE = 77;

/** Version 1, in which the entry `item N` costs N euros. */
export const inEuros = defineService({
  name: "prices",
  collections: { prices: collection<number>() },
  commands: {
    fill({ prices }, count: number) {
      for (let at = 0; at < count; at += 1) prices.set(`item ${at}`, at);
    },
  },
});

/** Sixteen indexes make the steps short, so that a test can act during a conversion. */
const UNUSED_INDEXES = Object.fromEntries(
  Array.from({ length: 15 }, (_, at) => [`unused ${at}`, () => null]),
);

/** Version 2, which converts each entry and has indexes. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "prices",
  version: 2,
  previous: inEuros,
  collections: {
    prices: collection<{ cents: number }>().withIndexes({ ...UNUSED_INDEXES, byCents: ({ cents }) => cents }),
  },
  convertsFrom: 1,
  convertEach: { prices: (euros) => ({ cents: euros === BAD_PRICE ? Date.now() : euros * 100 }) },
  commands: { delete: ({ prices }, key: string) => prices.delete(key) },
  queries: {
    get: ({ prices }, key: string) => prices.get(key),
    dearest: ({ prices }) => prices.index("byCents").page({ reverse: true, limit: 1 }).entries,
  },
});
