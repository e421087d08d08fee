// A ledger that may outgrow memory: accounts and their histories are collections, of which replicas keep on the disk what is not in use.
// An account belongs to a key, and only that key can spend from the account.
import { type Collection, collection, command, defineService, query } from "destiny";
import { z } from "zod";

interface Account {
  readonly balance: number;
  /** Bookings so far. */
  readonly bookings: number;
}

interface Booking {
  readonly amount: number;
  readonly with: string;
}

/** A public key, as `db.id` and `destiny key show` give it. */
const id = z.string().regex(/^[0-9a-f]{64}$/);

export const accounts = defineService({
  name: "accounts",
  collections: { accounts: collection<Account>(), bookings: collection<Booking>() },
  founding: z.object({ bank: id }),
  initial: ({ accounts }, { bank }) => accounts.set(bank, { balance: 1_000_000, bookings: 0 }),
  commands: {
    /** Returns the balance that is left to the caller. The whole transfer happens or, if this throws, nothing of it. */
    transfer: command(
      z.object({ to: id, amount: z.int().positive() }),
      (state, { to, amount }, { caller }) => {
        if (to === caller) throw new Error("a transfer needs two accounts");
        book(state, to, { amount, with: caller });
        return book(state, caller, { amount: -amount, with: to });
      },
    ),
  },
  queries: {
    balance: query(z.object({ of: id }), ({ accounts }, { of }) => accounts.get(of)?.balance ?? 0),
    /** The last bookings of an account, the newest first. */
    history: query(z.object({ of: id, count: z.int().min(1).max(100) }), ({ bookings }, { of, count }) => {
      const last: Booking[] = [];
      for (const [, booking] of bookings.entries({ prefix: `${of}/`, reverse: true })) {
        if (last.push(booking) === count) break;
      }
      return last;
    }),
  },
});

interface State {
  readonly accounts: Collection<Account>;
  readonly bookings: Collection<Booking>;
}

function book({ accounts, bookings }: State, owner: string, booking: Booking): number {
  const before = accounts.get(owner) ?? { balance: 0, bookings: 0 };
  const balance = before.balance + booking.amount;
  if (balance < 0) throw new Error("the balance is too low");
  accounts.set(owner, { balance, bookings: before.bookings + 1 });
  // Keys are ordered as text, so the numbers in them have equal lengths.
  bookings.set(`${owner}/${String(before.bookings).padStart(12, "0")}`, booking);
  return balance;
}
