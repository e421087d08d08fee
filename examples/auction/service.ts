// A sealed-bid auction with escrow. README.md gives the reason for each rule.
import { command, defineService, event, internal } from "destiny";
import { z } from "zod";
import { sealOf } from "./seal.ts";

const LOTS_PER_SELLER = 10;
const hex = z.string().regex(/^[0-9a-f]{64}$/);
const money = z.int().min(0).max(1e12); // The money of 100 members stays a safe integer.
const seconds = z.int().min(1).max(604_800);
const member = z.object({ name: z.string().min(1).max(40), key: hex, balance: money });
const founding = z
  .object({ members: z.array(member).min(2).max(100), revealSeconds: seconds })
  .refine(({ members }) => new Set(members.map(({ key }) => key)).size === members.length, "a key repeats")
  .refine(
    ({ members }) => new Set(members.map(({ name }) => name)).size === members.length,
    "a name repeats",
  );
const offer = z.object({ item: z.string().trim().min(1).max(100), seconds });
const sealed = z.object({ lot: z.int(), seal: hex, escrow: money.min(1) });
const secret = z.object({ lot: z.int(), amount: money.min(1), salt: hex });

type Bid = { bidder: string; seal: string; escrow: number; amount: number | null };
type Lot = { seller: string; closed: boolean; until: number; bids: Bid[] };
type State = z.infer<typeof founding> & { opened: number; lots: Record<number, Lot> };

export const auction = defineService({
  name: "auction",
  founding,
  initial: (founders: z.infer<typeof founding>): State => ({ ...founders, opened: 0, lots: {} }),
  events: {
    opened: event<{ lot: number; item: string; seller: string; until: number }>(),
    bid: event<{ lot: number; bidder: string; seal: string; escrow: number }>(),
    closed: event<{ lot: number; until: number }>(),
    revealed: event<{ lot: number; bidder: string; amount: number }>(),
    settled: event<{ lot: number; winner: string | null; price: number; forfeited: number }>(),
  },
  commands: {
    open: command(offer, (state, { item, seconds }, { caller, now, emit, schedule }) => {
      const seller = nameOf(state, caller);
      const unsettled = Object.values(state.lots).filter((lot) => lot.seller === seller).length;
      if (unsettled >= LOTS_PER_SELLER) refuse(`a seller may have ${LOTS_PER_SELLER} unsettled lots`);
      const lot = ++state.opened;
      const until = now + seconds * 1000;
      state.lots[lot] = { seller, closed: false, until, bids: [] };
      schedule<typeof auction>(until, "close", lot);
      emit("opened", { lot, item, seller, until });
      return lot;
    }),
    bid: command(sealed, (state, { lot, seal, escrow }, { caller, now, emit }) => {
      const bidder = nameOf(state, caller);
      const { seller, closed, until, bids } = lotOf(state, lot);
      if (closed || now >= until) refuse("the bidding has closed");
      if (bidder === seller) refuse("the seller may not bid");
      if (bids.some((bid) => bid.bidder === bidder)) refuse("you have already bid for this lot");
      credit(state, bidder, -escrow);
      bids.push({ bidder, seal, escrow, amount: null });
      emit("bid", { lot, bidder, seal, escrow });
    }),
    close: internal((state, lot: number, { now, emit, schedule }) => {
      const until = now + state.revealSeconds * 1000;
      Object.assign(lotOf(state, lot), { closed: true, until });
      schedule<typeof auction>(until, "settle", lot);
      emit("closed", { lot, until });
    }),
    reveal: command(secret, (state, { lot, amount, salt }, { caller, now, emit }) => {
      const bidder = nameOf(state, caller);
      const { closed, until, bids } = lotOf(state, lot);
      if (!closed || now >= until) refuse("this is not the time to reveal");
      const bid = bids.find((each) => each.bidder === bidder) ?? refuse("you have not bid for this lot");
      if (bid.amount !== null) refuse("your bid is already revealed");
      if (bid.seal !== sealOf(caller, { lot, amount, salt })) refuse("amount and salt do not fit your seal");
      if (amount > bid.escrow) refuse("the amount is above your escrow");
      bid.amount = amount;
      emit("revealed", { lot, bidder, amount });
    }),
    /** Needs no member's help. The earliest of the highest bids wins, and unrevealed bids lose their escrow. */
    settle: internal((state, lot: number, { emit }) => {
      const { seller, bids } = lotOf(state, lot);
      const price = Math.max(0, ...bids.map(({ amount }) => amount ?? 0));
      const winner = bids.find(({ amount }) => amount === price)?.bidder ?? null;
      let forfeited = 0;
      for (const { bidder, escrow, amount } of bids) {
        if (amount === null) forfeited += escrow;
        else credit(state, bidder, bidder === winner ? escrow - price : escrow);
      }
      credit(state, seller, price + forfeited);
      delete state.lots[lot];
      emit("settled", { lot, winner, price, forfeited });
    }),
  },
  queries: { members: ({ members }) => members },
});

function nameOf({ members }: State, caller: string): string {
  return members.find(({ key }) => key === caller)?.name ?? refuse("only members take part");
}

function lotOf({ lots }: State, lot: number): Lot {
  return lots[lot] ?? refuse(`lot ${lot} is settled or does not exist`);
}

function credit({ members }: State, name: string, amount: number): void {
  const account = members.find((each) => each.name === name) ?? refuse(`${name} is no member`);
  if (account.balance + amount < 0) refuse(`your balance is only ${account.balance}`);
  account.balance += amount;
}

function refuse(reason: string): never {
  throw new Error(reason);
}
