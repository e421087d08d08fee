// A member that a later version adds must not change the types of the members that it keeps.
import { collection, command, defineService, internal } from "destiny";
import { expectTypeOf } from "vitest";
import { z } from "zod";

interface Euros {
  euros: number;
}

const inEuros = defineService({
  name: "prices",
  collections: { prices: collection<Euros>() },
  commands: {},
});
const common = {
  name: "prices",
  version: 2,
  founding: z.string(),
  collections: { prices: collection(z.object({ cents: z.int() })) },
  commands: {},
};
type Price = { cents: number } | undefined;

defineService({
  ...common,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  convertEach: { prices: (old: Euros) => ({ cents: 100 * old.euros }) },
});
defineService({
  ...common,
  convertEach: { prices: (old: Euros, _key: string) => ({ cents: 100 * old.euros }) },
  initial: ({ prices }, first) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  commands: { read: command(z.string(), ({ prices }, key) => prices.get(key)?.cents ?? 0) },
});
defineService({
  ...common,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  repairEach: { prices: (_old: unknown) => ({ cents: 0 }) },
});
defineService({
  ...common,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  convert(state: { prices: { delete(key: string): unknown } }) {
    state.prices.delete("sample");
  },
});
defineService({
  ...common,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  convert({ prices }, before: { rate: number }) {
    prices.set("rate", { cents: before.rate });
  },
});
defineService({
  ...common,
  previous: inEuros,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  convertEach: { prices: (old) => ({ cents: 100 * old.euros }) },
});
defineService({
  ...common,
  previous: inEuros,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  convertEach: { prices: (old: Euros) => ({ cents: 100 * old.euros }) },
});
defineService({
  ...common,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  convert: (_state: object, before: { rate: number }) => JSON.parse(`${before.rate}`),
  repairEach: { prices: (old: unknown) => JSON.parse(`${old}`) },
});
defineService({
  ...common,
  initial: ({ prices }, first: string) => expectTypeOf(prices.get(first)).toEqualTypeOf<Price>(),
  convertEach: { prices: (old: Euros) => ({ cents: 100 * old.euros }) },
  channels: { erp: { message: z.string(), answer: "booked" } },
  recurring: { clear: { cron: "0 2 1 * *", timeZone: "Europe/Berlin" } },
  jobs: {
    raise: {
      argument: z.int(),
      over: "prices",
      each(_state, [, price], cents) {
        expectTypeOf([price.cents, cents]).toEqualTypeOf<number[]>();
      },
      done: ({ prices }) => void expectTypeOf(prices.get("a")).toEqualTypeOf<Price>(),
    },
  },
  commands: {
    clear: internal((_state, _time, context) => context.startJob("raise", 1)),
    booked: internal(({ prices }) => prices.size),
    send: command(z.string(), ({ prices }, key, context) => {
      expectTypeOf(prices.get(key)).toEqualTypeOf<Price>();
      context.send("erp", { to: "alpina", body: key });
    }),
  },
});
defineService({
  name: "total",
  version: 2,
  initial: () => ({ cents: 0 }),
  convert: (old: Euros) => ({ cents: 100 * old.euros }),
  commands: { read: (state) => expectTypeOf(state).toEqualTypeOf<{ cents: number }>() },
});

// @ts-expect-error: the result is no price
defineService({ ...common, convertEach: { prices: (old: Euros) => old } });
// @ts-expect-error: there is no such collection
defineService({ ...common, convertEach: { costs: (old: Euros) => ({ cents: old.euros }) } });
// @ts-expect-error: the previous version has other values
defineService({ ...common, previous: inEuros, convertEach: { prices: (old: string) => ({ cents: +old }) } });
