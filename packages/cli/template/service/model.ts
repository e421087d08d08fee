// The service's data and roles. Each part of the service gets its types from this model.
import { attachment, collection, defineModel, sealed } from "destiny";
import { z } from "zod";

// Every organisation's server has all plain values, and the history keeps them for ever.
// The page shows a schema's messages, so they are sentences for users.
export const title = z
  .string()
  .trim()
  .min(1, "Say what you want to buy.")
  .max(80, "A title may have 80 characters.");

// Attachments lie beside the history, so a command can erase them.
export const terms = z.optional(attachment({ types: ["application/pdf"] }));
export const contact = z.optional(attachment({ types: ["text/plain"], maxBytes: 1_000 }));

// The page encrypts a sealed value for its readers. The service cannot read the value.
export const Price = sealed("price", z.int("A price is a whole number with at most 15 digits.").positive());
export const readersOfPrice = (buyer: string, bidder: string) => [
  { organisation: buyer, role: "buyer" },
  { organisation: bidder, role: "seller" },
];

const Tender = z.object({
  title,
  terms,
  contact,
  buyer: z.string(),
  closesAt: z.number(),
  isOpen: z.boolean(),
  winner: z.string().optional(),
  bids: z.array(z.object({ bidder: z.string(), price: Price })),
});

export const model = defineModel({
  // Each organisation gives these roles to its own people.
  roles: ["buyer", "seller"],
  collections: { tenders: collection(Tender) },
  attachments: {
    mayUpload: (_state, _file, { roles }) => roles.includes("buyer"),
    mayDownload: (_state, _file, { roles }) => roles.includes("buyer") || roles.includes("seller"),
  },
});
