// What both services of the benchmark have: open positions with two indexes and two sums, and the interest on one.
import { collection, command, defineModel, query } from "destiny";
import { z } from "zod";

const DAY_MILLIS = 86_400_000;
const BASIS_POINTS = 450;
const PARTIES = ["alpina", "beacon", "coastal", "danube"];

const Position = z.object({
  debtor: z.string(),
  creditor: z.string(),
  currency: z.enum(["EUR", "USD"]),
  cents: z.int(),
  interestCents: z.int(),
  interestThrough: z.iso.date(),
  daysPerYear: z.literal([360, 365]),
  nettedIn: z.string().nullable(),
});

const Run = z.object({
  day: z.iso.date(),
  isDone: z.boolean(),
  after: z.string().nullable(),
  watchdog: z.string(),
});

export const model = defineModel({
  rules: "0.7",
  collections: {
    positions: collection(Position)
      .withSums("cents", "interestCents")
      .withIndexes({
        open: ({ nettedIn }, id) => (nettedIn ? undefined : id),
        openByPair: ({ nettedIn, debtor, creditor, currency }) =>
          nettedIn ? undefined : [debtor, creditor, currency],
      }),
    runs: collection(Run),
  },
});

export const book = model.part({
  commands: {
    fill: command(z.object({ from: z.int(), to: z.int() }), ({ positions }, { from, to }) => {
      for (let at = from; at < to; at += 1) {
        const debtor = PARTIES[at % 4] as string;
        positions.insert(`${debtor}-${at}`, {
          debtor,
          creditor: PARTIES[(at + 1 + (at % 3)) % 4] as string,
          currency: at % 5 === 0 ? "USD" : "EUR",
          cents: 10_000 + ((at * 7_919) % 5_000_000),
          interestCents: 0,
          interestThrough: "2026-12-31",
          daysPerYear: 360,
          nettedIn: null,
        });
      }
    }),
  },
  queries: {
    isDone: query(z.iso.date(), ({ runs }, day) => runs.get(day)?.isDone === true),
    interestCents: ({ positions }) => positions.sum("interestCents"),
  },
});

/** Adds the interest up to a day. It is exact, and rounded to the nearest cent. */
export function addInterest(position: z.infer<typeof Position>, day: string): void {
  const days = (Date.parse(day) - Date.parse(position.interestThrough)) / DAY_MILLIS;
  if (days <= 0) return;
  const divisor = BigInt(10_000 * position.daysPerYear);
  const product = BigInt(position.cents) * BigInt(BASIS_POINTS * days);
  position.interestCents += Number((2n * product + divisor) / (2n * divisor));
  position.interestThrough = day;
}
