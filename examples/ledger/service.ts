// What is replicated: accounts, and transfers between them. An account belongs to a key, and only that key can spend from the account.
import { command, defineService, query } from "destiny";
import { z } from "zod";

/** A public key, as `db.id` and `destiny key show` give it. */
const id = z.string().regex(/^[0-9a-f]{64}$/);
const money = z.int().min(0);
const payment = z.object({ to: id, amount: z.int().positive() });

export const ledger = defineService({
  name: "ledger",
  founding: z.object({ issuer: id }),
  initial: ({ issuer }: { issuer: string }) => ({ issuer, total: 0, balances: {} as Record<string, number> }),
  commands: {
    /** Creates money. Only the issuer, whom the founding data names, may do so. */
    issue: command({ argument: payment, result: money }, (state, { to, amount }, { caller }) => {
      if (caller !== state.issuer) throw new Error("only the issuer creates money");
      state.total += amount;
      if (!Number.isSafeInteger(state.total)) throw new Error("the ledger cannot count so much money");
      return credit(state.balances, to, amount);
    }),
    /** Returns the balance that is left to the caller. The whole transfer happens or, if this throws, nothing of it. */
    transfer: command({ argument: payment, result: money }, ({ balances }, { to, amount }, { caller }) => {
      credit(balances, caller, -amount);
      credit(balances, to, amount);
      return balances[caller] ?? 0;
    }),
  },
  queries: {
    balance: query(
      { argument: z.object({ of: id }), result: money },
      ({ balances }, { of }) => balances[of] ?? 0,
    ),
    total: query({ result: money }, ({ total }) => total),
  },
});

function credit(balances: Record<string, number>, account: string, amount: number): number {
  const balance = (balances[account] ?? 0) + amount;
  if (balance < 0) throw new Error("the balance is too low");
  balances[account] = balance;
  return balance;
}
