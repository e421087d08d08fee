import { fileURLToPath } from "node:url";
import { command, defineService, internal } from "destiny";
import { z } from "zod";

/** The path of this file, for `--program`. */
export const BOOKING_FILE: string = fileURLToPath(import.meta.url);

const Booking = z.object({ amount: z.int(), text: z.string().default("") });

/** A service that sends bookings, and notes the receivers' answers. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "booking",
  initial: () => ({ sent: 0, booked: [] as string[] }),
  channels: { erp: { message: Booking, answer: "booked" }, mail: { message: z.string() } },
  commands: {
    book: command(
      z.object({ to: z.array(z.string()), amount: z.number() }),
      (state, { to, amount }, context) => {
        state.sent += 1;
        const ids = to.map((each) => context.send("erp", { to: each, body: { amount } }));
        if (amount < 0) throw new Error("a negative amount");
        return ids;
      },
    ),
    write: command(z.object({ to: z.string(), text: z.string() }), (_state, { to, text }, { send }) =>
      send("mail", { to, body: text }),
    ),
    booked: internal(
      z.object({ to: z.string(), message: Booking, answer: z.object({ voucher: z.string() }) }),
      (state, { to, message, answer }) => void state.booked.push(`${to} ${message.amount} ${answer.voucher}`),
    ),
  },
  queries: { all: (state) => state },
});
