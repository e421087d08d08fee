// Every replica runs this file. While `npm run dev` runs, a saved edit applies to the cluster and keeps the data.
import { collection, command, defineService, internal } from "destiny";
import { z } from "zod";

const title = z.string().trim().min(1).max(80);
const price = z.int().positive();
const Tender = z.object({
  title,
  buyer: z.string(),
  closesAt: z.number(),
  isOpen: z.boolean(),
  bids: z.array(z.object({ bidder: z.string(), price })),
});

const service = defineService({
  name: "tenders",
  rules: "0.7",
  collections: { tenders: collection(Tender) },

  // `callerName` is the organisation whose key signed the call. A command that throws changes nothing.
  commands: {
    open: command(
      z.object({ title, minutes: z.number().positive().max(10_000) }),
      ({ tenders }, { title, minutes }, { callerName, now, schedule }) => {
        const id = String(tenders.size + 1).padStart(8, "0"); // keys are sorted as text
        const closesAt = now + minutes * 60_000;
        tenders.set(id, { title, buyer: callerName, closesAt, isOpen: true, bids: [] });
        schedule<typeof service>(closesAt, "close", { id });
        return id;
      },
    ),

    bid: command(z.object({ id: z.string(), price }), ({ tenders }, { id, price }, { callerName }) => {
      const tender = tenders.get(id);
      if (!tender?.isOpen) throw new Error("This tender is not open.");
      if (tender.buyer === callerName) throw new Error("You cannot bid on your own tender.");
      if (tender.bids.some((bid) => bid.bidder === callerName)) throw new Error("You have already bid.");
      tender.bids.push({ bidder: callerName, price });
    }),

    // Only `schedule` can run an internal command.
    close: internal(z.object({ id: z.string() }), ({ tenders }, { id }) => {
      const tender = tenders.get(id);
      if (tender === undefined) return;
      tender.isOpen = false;
      tender.bids.sort((a, b) => a.price - b.price);
    }),
  },

  queries: {
    // Until a tender closes, a caller sees only its own price.
    newest: ({ tenders }, _, { callerName }) =>
      [...tenders.entries({ reverse: true, limit: 20 })].map(([id, tender]) => ({
        ...tender,
        id,
        isMine: tender.buyer === callerName,
        bids: tender.bids.map(({ bidder, price }) => ({
          bidder,
          price: tender.isOpen && bidder !== callerName ? null : price,
        })),
      })),
  },
});

export default service;
