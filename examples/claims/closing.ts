// A closing fixes the dollar's rate, adds interest to all open positions, nets them, and tells each ledger its balance.
import { type ContextOf, command, internal, query } from "destiny";
import { z } from "zod";
import { Currency, model, Settlement, type State } from "./model.ts";
import {
  Amount,
  amountText,
  dateAt,
  daysBetween,
  found,
  fractionOf,
  middleOfThree,
  Rate,
} from "./plumbing.ts";

const TIME_ZONE = "Europe/Berlin";
const DAYS_PER_YEAR = 360;

const Day = z.iso.date();
const Debt = z.object({
  id: z.string().max(40),
  creditor: z.string(),
  currency: Currency,
  amount: Amount,
  since: Day,
});
const Quote = z.object({ to: z.string(), message: z.object({ day: Day }), answer: z.object({ rate: Rate }) });
const Booking = z.object({ to: z.string(), message: Settlement, answer: z.object({ booking: z.string() }) });

const closingOf = (state: State, day: string) => found(state.closings.get(day), "closing");

/** Closes the books up to the day before this time. */
function beginClosing(state: State, time: number, { send }: Pick<ContextOf<typeof model>, "send">): string {
  const day = dateAt(time, TIME_ZONE).subtract({ days: 1 }).toString();
  const { basisPoints } = found(state.terms.get("current"), "terms");
  state.closings.insert(day, { stage: "quotes", basisPoints, quotes: {} });
  for (const to of state.offices.keys()) send("rates", { to, body: { day } });
  return day;
}

function addToBalance({ balances }: State, key: [day: string, organisation: string], cents: number): void {
  balances.set(key, { cents: (balances.get(key)?.cents ?? 0) + cents });
}

export const closing = model.part({
  recurring: { closeMonth: { cron: "0 2 1 * *", timeZone: TIME_ZONE } },

  commands: {
    /** Enters debts of the caller's organisation from before it used this service. */
    admitDebts: command(
      { role: "treasurer", argument: z.array(Debt) },
      (state, debts, { callerName: debtor }) => {
        for (const { id, creditor, currency, amount: cents, since: interestUntil } of debts) {
          found(state.offices.get(creditor), "organisation");
          const position = { debtor, creditor, currency, cents, interest: 0, interestUntil, settledOn: null };
          state.positions.insert(`debt ${debtor} ${id}`, position);
        }
      },
    ),

    closeMonth: internal(z.object({ at: z.number() }), (state, { at }, context) =>
      beginClosing(state, at, context),
    ),
    closeEarly: command({ role: "treasurer" }, (state, _, context) =>
      beginClosing(state, context.now, context),
    ),

    quoted: internal(Quote, (state, { to, message: { day }, answer }, { startJob }) => {
      const closing = closingOf(state, day);
      if (closing.stage !== "quotes") return;
      closing.quotes[to] = answer.rate;
      closing.rate = middleOfThree(Object.values(closing.quotes));
      if (closing.rate === undefined) return;
      closing.stage = "interest";
      closing.job = startJob("interest", day);
    }),

    booked: internal(Booking, ({ balances }, { to, message, answer }) => {
      found(balances.get([message.day, to]), "balance").booking = answer.booking;
    }),
  },

  jobs: {
    interest: {
      argument: Day,
      over: "positions",
      index: "open",
      each(state, [, position], day) {
        const days = daysBetween(position.interestUntil, day);
        if (days <= 0 || position.settledOn !== null) return;
        const { basisPoints } = closingOf(state, day);
        position.interest += fractionOf(position.cents, basisPoints * days, 10_000 * DAYS_PER_YEAR);
        position.interestUntil = day;
      },
      done(state, day, { startJob }) {
        const closing = closingOf(state, day);
        closing.stage = "netting";
        closing.job = startJob("netting", day);
      },
    },

    netting: {
      argument: Day,
      over: "positions",
      index: "open",
      each(state, [, position], day) {
        const { stage, rate } = closingOf(state, day);
        // A position without its interest, or one that is repeated after the end, waits for the next closing.
        if (stage !== "netting" || position.interestUntil !== day || position.settledOn !== null) return;
        const owed = position.cents + position.interest;
        const cents = position.currency === "EUR" ? owed : fractionOf(owed, found(rate, "rate"), 1_000_000);
        addToBalance(state, [day, position.debtor], -cents);
        addToBalance(state, [day, position.creditor], cents);
        position.settledOn = day;
      },
      done(state, day, { send }) {
        closingOf(state, day).stage = "sent";
        for (const [[, to], { cents }] of state.balances.entries({ prefix: [day] }))
          send("ledger", { to, body: { day, euros: amountText(cents) } });
      },
    },
  },

  queries: {
    /** What the caller's organisation owes another. */
    debts: query(
      { role: "treasurer", argument: z.object({ creditor: z.string(), currency: Currency }) },
      ({ positions }, { creditor, currency }, { callerName }) => {
        const open = positions.index("open");
        const range = { equals: [callerName, creditor, currency] as const };
        const amount = amountText(open.sum("cents", range));
        return { count: open.count(range), amount, interest: amountText(open.sum("interest", range)) };
      },
    ),

    closing: query({ role: "treasurer", argument: Day }, (state, day, context) => {
      const { stage, job } = closingOf(state, day);
      const balance = state.balances.get([day, context.callerName]);
      return {
        stage,
        progress: job === undefined ? undefined : context.job(job),
        euros: balance && amountText(balance.cents),
        booking: balance?.booking,
      };
    }),
  },
});
