// `npm run types` checks this file against the built packages, as a user's project sees them.
import { type Answered, collection, command, defineModel, defineService, internal } from "destiny";
import { expectTypeOf } from "vitest";
import { z } from "zod";

const Booking = z.object({ amount: z.int() });
const plain = { name: "bank", initial: () => ({ balance: 0 }) };

defineService({
  ...plain,
  channels: { erp: { message: Booking, answer: "booked" }, mail: { message: z.string() } },
  commands: {
    pay: command(z.int(), (_state, amount, context) => {
      expectTypeOf(context.send("erp", { to: "acme", body: { amount } })).toEqualTypeOf<string>();
      // @ts-expect-error: the body of another channel
      context.send("mail", { to: "acme", body: { amount } });
      // @ts-expect-error: no such channel
      context.send("fax", { to: "acme", body: "" });
      // @ts-expect-error: the service has no attachments
      context.erase;
    }),
    write: (_state, _, { send }) => send("mail", { to: "acme", body: "hello", key: "greeting" }),
    booked: internal((state, { message }: Answered<{ amount: number }>) => (state.balance -= message.amount)),
  },
});

defineService({
  ...plain,
  // @ts-expect-error: no such command
  channels: { erp: { message: Booking, answer: "boked" } },
  commands: { booked: internal(() => 0) },
});
// @ts-expect-error: the service has no channels
defineService({ ...plain, commands: { write: (_state, _, context) => context.send } });

const model = defineModel({
  collections: { accounts: collection<number>() },
  channels: { erp: { message: Booking, answer: "booked" } },
  attachments: { mayDownload: () => true },
});
const paying = model.part({
  commands: {
    pay: command(z.int(), (_state, amount, context) => {
      context.send("erp", { to: "acme", body: { amount } });
      // @ts-expect-error: the amount is a number
      context.send("erp", { to: "acme", body: { amount: "5" } });
      expectTypeOf(context.erase).toBeFunction();
    }),
  },
});
defineService({
  name: "bank",
  ...model.join(paying, model.part({ commands: { booked: internal(() => 0) } })),
});
