// `npm run types` checks this file against the built packages, as a user's project sees them.
import { collection, command, defineModel, defineService, internal, query } from "destiny";
import { testService } from "destiny/testing";
import { expectTypeOf } from "vitest";
import { z } from "zod";

const plain = { name: "bank", initial: () => ({ balance: 0 }) };
const model = defineModel({ roles: ["clerk"], collections: { accounts: collection<number>() } });

const bank = defineService({
  ...plain,
  commands: {
    pay: command(z.int(), (state, amount) => (state.balance += amount)),
    guess(_state, amount) {
      expectTypeOf(amount).toEqualTypeOf<unknown>();
    },
    narrow: (state, amount: unknown) => (state.balance += typeof amount === "number" ? amount : 0),
    charge: internal((state, fee: number) => (state.balance -= fee)),
  },
  queries: { balance: (state) => state.balance, mine: (_state, _, { caller }) => caller },
});
const ann = testService(bank).client("ann");
expectTypeOf(ann.pay).parameters.toEqualTypeOf<[number]>();
expectTypeOf(ann.balance).parameters.toEqualTypeOf<[]>();
await ann.mine();

// @ts-expect-error: a client can send a text
defineService({ ...plain, commands: { pay: (_state, amount: number) => amount } });
// @ts-expect-error: the same for a query
defineService({ ...plain, commands: {}, queries: { twice: (_state, amount: number) => 2 * amount } });
defineService({
  name: "bank",
  collections: {},
  commands: {
    // @ts-expect-error: the same for a method, and for collections
    pay(_state, amount: number) {
      return amount;
    },
  },
});
// @ts-expect-error: the same in a part
model.part({ commands: { pay: (_state, amount: number) => amount } });
// @ts-expect-error: the same in a part's query
model.part({ queries: { twice: (_state, amount: number) => 2 * amount } });
// @ts-expect-error: a role checks no argument
command({ role: "clerk" }, (_state: object, amount: number) => amount);
// @ts-expect-error: nor does anyone
query({ anyone: true }, (_state: object, amount: number) => amount);
// @ts-expect-error: nor does the schema of the result
command({ result: z.int() }, (_state: object, amount: number) => amount);
// @ts-expect-error: nor do both together
query({ role: "clerk", result: z.int() }, (_state: object, amount: number) => amount);
