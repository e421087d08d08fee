/** The members of a later version, whose unit is a tenth of the previous one. */
const CONVERSIONS = `convertEach: { rows: ({ n }) => ({ n: n * 10 }), sums: (sum) => sum * 10 },
  fromPrevious: {
    calls: {
      sell: { argument: (price) => price * 10, result: (sum) => sum / 10 },
      put: "unchanged", find: "unchanged", stock: "unchanged",
    },
    events: { sold: { data: (price) => price * 10 } },
  },`;

const NOT_NEGATIVE = `{ "~standard": { version: 1, vendor: "shop",
  validate: (value) => (value < 0 ? { issues: [{ message: "is negative" }] } : { value }) } }`;

/**
 * The source of a service that is edited in place. It imports `fee.mjs` and the package `money`. From version 2 on,
 * the index of `rows` is unique, and `stock` has a schema.
 */
export function shopService(version: number): string {
  const isFirst = version === 1;
  return `import { collection, defineService } from "destiny";
    import { tax } from "money";
    import { FEE } from "./fee.mjs"; // and not require("./unused.cjs")
    const UNIT = ${10 ** (version - 1)};
    export default defineService({
      name: "shop", version: ${version}, ${isFirst ? "" : `convertsFrom: ${version - 1}, ${CONVERSIONS}`}
      collections: {
        rows: collection().withIndexes({ byN: { key: ({ n }) => n, unique: UNIT > 1 } }).withSums("n"),
        sums: collection(),
        stock: collection(${isFirst ? "" : NOT_NEGATIVE}),
      },
      commands: {
        sell({ sums }, price, { emit }) {
          emit("sold", price);
          sums.set("all", (sums.get("all") ?? 0) + price + FEE + tax);
          return sums.get("all");
        },
        fill({ rows }, from) { for (let n = from; n < from + 500; n++) rows.set("row" + n, { n: n * UNIT }); },
        put: ({ rows }, [key, n]) => rows.set(key, { n: n * UNIT }),
        stock: ({ stock }, count) => stock.set("nails", count),
        complain() { console.log("a complaint"); throw new TypeError("the original text"); },
      },
      queries: {
        find({ rows }, n) {
          const [index, range] = [rows.index("byN"), { equals: n * UNIT }];
          return [...index.keys(range), index.sum("n", range) / UNIT];
        },
      },
    });`;
}
