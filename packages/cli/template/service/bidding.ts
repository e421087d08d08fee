import { command, query } from "destiny";
import { z } from "zod";
import { model, Price, readersOfPrice } from "./model.ts";

// `db.livePages` sets `after`, `until` and `limit` for each page, and joins the pages.
const Listing = z.object({
  search: z.string().max(80).default(""),
  after: z.string().nullish(),
  until: z.string().nullish(),
  limit: z.int().optional(),
});

export const bidding = model.part({
  commands: {
    // A command that throws changes nothing.
    bid: command(
      { role: "seller", argument: z.object({ id: z.string(), price: Price }) },
      ({ tenders }, { id, price }, { callerName }) => {
        const tender = tenders.get(id);
        if (!tender) throw new Error("There is no such tender.");
        if (!tender.isOpen) throw new Error("This tender has closed, so your bid was not taken.");
        if (tender.buyer === callerName) throw new Error("You cannot bid on your own tender.");
        if (tender.bids.some((bid) => bid.bidder === callerName))
          throw new Error(`Somebody at ${callerName} has already bid, so your bid was not taken.`);
        Price.require(price, { entry: id, readers: readersOfPrice(tender.buyer, callerName) });
        tender.bids.push({ bidder: callerName, price });
      },
    ),
  },

  queries: {
    // One page of the list. Every client gets the sealed prices, and only their readers can open them.
    newest: query({ anyone: true, argument: Listing }, ({ tenders }, { search, ...range }) => {
      const page = tenders.page({ ...range, reverse: true });
      const entries = page.entries
        .filter(([, { title }]) => title.toLowerCase().includes(search.trim().toLowerCase()))
        .map(([id, tender]) => ({ ...tender, id }));
      return { ...page, entries };
    }),

    // A receipt shows the whole result of its call, so this one has only the bid of the caller's organisation.
    ownBid: query(
      { role: "seller", argument: z.object({ id: z.string() }) },
      ({ tenders }, { id }, { callerName }) => {
        const tender = tenders.get(id);
        const bid = tender?.bids.find(({ bidder }) => bidder === callerName);
        if (!tender || !bid) throw new Error("Your organisation has not bid.");
        return { title: tender.title, buyer: tender.buyer, ...bid };
      },
    ),
  },
});
