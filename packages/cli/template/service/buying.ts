import { command, internal } from "destiny";
import { z } from "zod";
import { contact, model, terms, title } from "./model.ts";

const minutes = z
  .number()
  .positive("A tender needs more than 0 minutes.")
  .max(10_080, "A tender can stay open for one week, which is 10,080 minutes.");

export const buying = model.part({
  commands: {
    // `callerName` is the organisation of the user who signed the call.
    open: command(
      { role: "buyer", argument: z.object({ title, terms, contact, minutes }) },
      ({ tenders }, { minutes, ...details }, { callerName, now, schedule }) => {
        const id = String(tenders.size + 1).padStart(8, "0"); // keys are sorted as text
        const closesAt = now + minutes * 60_000;
        tenders.set(id, { ...details, buyer: callerName, closesAt, isOpen: true, bids: [] });
        schedule<typeof buying>(closesAt, "close", { id });
        return id;
      },
    ),

    // Only `schedule` can run an internal command.
    close: internal(z.object({ id: z.string() }), ({ tenders }, { id }) => {
      const tender = tenders.get(id);
      if (tender) tender.isOpen = false;
    }),

    // A command cannot compare sealed prices, so the buyer chooses.
    award: command(
      { role: "buyer", argument: z.object({ id: z.string(), bidder: z.string() }) },
      ({ tenders }, { id, bidder }, { callerName }) => {
        const tender = tenders.get(id);
        if (tender?.buyer !== callerName) throw new Error("This is not your tender.");
        if (tender.isOpen) throw new Error("You can award this tender only after it has closed.");
        if (tender.winner) throw new Error(`This tender is already awarded to ${tender.winner}.`);
        if (!tender.bids.some((bid) => bid.bidder === bidder)) throw new Error(`${bidder} has not bid.`);
        tender.winner = bidder;
      },
    ),

    eraseContact: command(
      { role: "buyer", argument: z.object({ id: z.string() }) },
      ({ tenders }, { id }, { callerName, erase }) => {
        const tender = tenders.get(id);
        if (tender?.buyer !== callerName) throw new Error("This is not your tender.");
        if (tender.contact) erase(tender.contact);
        delete tender.contact;
      },
    ),
  },
});
