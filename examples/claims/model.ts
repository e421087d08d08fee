// The data of insurers and carriers that settle freight claims with each other.
import { collection, defineModel, type StateOf, sealed, sealedAttachment } from "destiny";
import { z } from "zod";
import { endingsOf } from "./plumbing.ts";

/** Only a claim's two parties can open these. Every organisation's replica has all other members. */
export const Report = sealed("report", z.string().max(1_500), { maxBytes: 6_144 });
export const Evidence = sealedAttachment("evidence", { types: ["application/pdf"], maxBytes: 10_000_000 });

export const Currency = z.enum(["EUR", "USD"]);
export const Status = z.enum(["open", "overdue", "accepted", "rejected"]);
export const Office = z.object({ timeZone: z.string(), holidays: z.array(z.iso.date()) });
export const Terms = z.object({
  basisPoints: z.int().min(0).max(5_000),
  daysToAnswer: z.int().min(1).max(60),
});
export const Settlement = z.object({ day: z.iso.date(), euros: z.string() });

const Policy = z.object({ insurer: z.string(), carrier: z.string(), currency: Currency, limit: z.int() });

const Claim = Policy.omit({ limit: true }).extend({
  consignee: z.string(),
  cents: z.int(),
  status: Status,
  dueAt: z.number(),
  /** The id of the scheduled command `expire`. */
  deadline: z.string(),
  report: z.optional(Report),
  evidence: z.array(Evidence),
});

/** What one organisation owes another. */
const Position = z.object({
  debtor: z.string(),
  creditor: z.string(),
  currency: Currency,
  cents: z.int(),
  interest: z.int(),
  interestUntil: z.iso.date(),
  settledOn: z.iso.date().nullable(),
});

const Closing = z.object({
  stage: z.enum(["quotes", "interest", "netting", "sent"]),
  basisPoints: z.int(),
  quotes: z.record(z.string(), z.int()),
  /** Millionths of a euro for a dollar. */
  rate: z.int().optional(),
  /** The id of the job that runs, or that has run last. */
  job: z.string().optional(),
});

export const partiesOf = ({ insurer, carrier }: { insurer: string; carrier: string }) => [insurer, carrier];

export const model = defineModel({
  roles: ["underwriter", "clerk", "adjuster", "treasurer", "director"],
  collections: {
    offices: collection(Office),
    terms: collection(Terms),
    proposals: collection(z.object({ terms: Terms, approvedBy: z.array(z.string()) })),
    policies: collection(Policy),
    claims: collection(Claim).withIndexes({
      byParty: {
        keys: (claim) => partiesOf(claim).map((party) => [party, claim.status, claim.dueAt] as const),
      },
      byName: {
        keys: (claim) =>
          partiesOf(claim).flatMap((party) => endingsOf(claim.consignee).map((end) => [party, end] as const)),
      },
      byEvidence: { keys: (claim) => claim.evidence.map(({ attachment }) => attachment) },
    }),
    positions: collection(Position)
      .withSums("cents", "interest")
      .withIndexes({
        open: ({ debtor, creditor, currency, settledOn }) =>
          settledOn ? null : [debtor, creditor, currency],
      }),
    /** By the last day that the closing covers. */
    closings: collection(Closing),
    /** What an organisation gets in a closing, in euro cents. It pays a negative balance. */
    balances: collection(z.object({ cents: z.int(), booking: z.string().optional() })).withKey([
      "string",
      "string",
    ]),
  },
  events: { claimChanged: z.object({ id: z.string(), status: Status }) },
  channels: {
    rates: { message: z.object({ day: z.iso.date() }), answer: "quoted" },
    ledger: { message: Settlement, answer: "booked" },
  },
  attachments: {
    mayUpload: (_state, _file, { roles }) => roles.includes("clerk"),
    mayDownload({ claims }, { attachment }, { callerName }) {
      const [entry] = claims.index("byEvidence").entries({ equals: attachment });
      return entry !== undefined && partiesOf(entry[1]).includes(callerName);
    },
  },
});

export type State = StateOf<typeof model>;
