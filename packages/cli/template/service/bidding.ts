import { command, query } from "destiny";
import { z } from "zod";
import { model, Price, readersOfPrice } from "./model.ts";

export const bidding = model.part({
  commands: {
    // A command that throws changes nothing.
    bid: command(
      { role: "seller", argument: z.object({ id: z.string(), price: Price }) },
      ({ tenders }, { id, price }, { callerName }) => {
        const tender = tenders.get(id);
        if (!tender?.isOpen) throw new Error("This tender is not open.");
        if (tender.buyer === callerName) throw new Error("You cannot bid on your own tender.");
        if (tender.bids.some((bid) => bid.bidder === callerName)) throw new Error("You have already bid.");
        Price.require(price, { entry: id, readers: readersOfPrice(tender.buyer, callerName) });
        tender.bids.push({ bidder: callerName, price });
      },
    ),
  },

  queries: {
    // Every client gets the sealed prices, and only their readers can open them. A result has room for about 250.
    newest: query({ anyone: true }, ({ tenders }) =>
      [...tenders.entries({ reverse: true, limit: 10 })].map(([id, tender]) => ({ ...tender, id })),
    ),

    // A receipt shows the whole result of its call, so this one has only the caller's own bid.
    ownBid: query(
      { role: "seller", argument: z.object({ id: z.string() }) },
      ({ tenders }, { id }, { callerName }) => {
        const tender = tenders.get(id);
        const bid = tender?.bids.find(({ bidder }) => bidder === callerName);
        if (!tender || !bid) throw new Error("You have not bid.");
        return { title: tender.title, buyer: tender.buyer, ...bid };
      },
    ),
  },
});
