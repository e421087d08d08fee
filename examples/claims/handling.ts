// An insurer issues a policy, its carrier files claims, and the insurer must decide each by a deadline.
import { type ContextOf, command, internal, query, refusal } from "destiny";
import { z } from "zod";
import { Currency, Evidence, model, partiesOf, Report, type State, Status } from "./model.ts";
import { Amount, amountText, closingTime, dateAt, found, searchTerm } from "./plumbing.ts";

export const aboveLimit = refusal("ABOVE_LIMIT", z.object({ limit: z.string() }));

const Id = z.string().regex(/^[\w-]{1,40}$/);
const NewPolicy = z.object({ id: Id, carrier: z.string(), currency: Currency, limit: Amount });
const NewClaim = z.object({
  id: Id,
  policy: Id,
  consignee: z.string().min(1).max(60),
  amount: Amount,
  report: z.optional(Report),
});

type Claim = NonNullable<ReturnType<State["claims"]["get"]>>;

/** An organisation learns nothing of the claims in which it is no party. */
function claimOf({ claims }: State, id: string, organisation: string): Claim {
  const claim = claims.get(id);
  return found(claim && partiesOf(claim).includes(organisation) ? claim : undefined, "claim");
}

function labelOf(id: string, parties: Pick<Claim, "insurer" | "carrier">) {
  return { entry: id, readers: partiesOf(parties).map((organisation) => ({ organisation })) };
}

function announce(id: string, claim: Claim, { emit }: Pick<ContextOf<typeof model>, "emit">): void {
  emit("claimChanged", { id, status: claim.status }, { readers: partiesOf(claim) });
}

function shown([id, { cents, deadline: _, ...claim }]: readonly [string, Claim]) {
  return { id, ...claim, amount: amountText(cents) };
}

export const handling = model.part({
  commands: {
    issuePolicy: command(
      { role: "underwriter", argument: NewPolicy },
      (state, { id, ...policy }, context) => {
        found(state.offices.get(policy.carrier), "organisation");
        state.policies.insert(id, { ...policy, insurer: context.callerName });
      },
    ),

    fileClaim: command({ role: "clerk", argument: NewClaim }, (state, filed, context) => {
      const { id, consignee, amount: cents, report } = filed;
      const policy = state.policies.get(filed.policy);
      const { limit, ...parties } = found(
        policy?.carrier === context.callerName ? policy : undefined,
        "policy",
      );
      if (cents > limit)
        throw aboveLimit({ limit: amountText(limit) }, "the claim exceeds the policy's limit");
      if (report) Report.require(report, labelOf(id, parties));

      const { daysToAnswer } = found(state.terms.get("current"), "terms");
      const office = found(state.offices.get(parties.insurer), "organisation");
      const dueAt = closingTime(context.now, daysToAnswer, office);
      const deadline = context.schedule(dueAt, "expire", id);
      const claim: Claim = {
        ...parties,
        consignee,
        cents,
        status: "open",
        dueAt,
        deadline,
        report,
        evidence: [],
      };
      state.claims.insert(id, claim);
      announce(id, claim, context);
      return { dueAt };
    }),

    addEvidence: command(
      { role: "clerk", argument: z.object({ id: Id, file: Evidence }) },
      (state, { id, file }, { callerName }) => {
        const claim = claimOf(state, id, callerName);
        Evidence.require(file, labelOf(id, claim));
        claim.evidence.push(file);
      },
    ),

    decide: command(
      { role: "adjuster", argument: z.object({ id: Id, status: Status.extract(["accepted", "rejected"]) }) },
      (state, { id, status }, context) => {
        const claim = claimOf(state, id, context.callerName);
        const { insurer: debtor, carrier: creditor, currency, cents } = claim;
        if (debtor !== context.callerName) throw new Error("only the insurer decides a claim");
        if (claim.status !== "open" && claim.status !== "overdue") throw new Error("the claim is decided");
        claim.status = status;
        context.cancel(claim.deadline);
        announce(id, claim, context);
        if (status === "rejected") return;

        const { timeZone } = found(state.offices.get(debtor), "organisation");
        const interestUntil = dateAt(context.now, timeZone).toString();
        const position = { debtor, creditor, currency, cents, interest: 0, interestUntil, settledOn: null };
        state.positions.insert(`claim ${id}`, position);
      },
    ),

    expire: internal(Id, (state, id, context) => {
      const claim = found(state.claims.get(id), "claim");
      claim.status = "overdue";
      announce(id, claim, context);
    }),
  },

  queries: {
    /** The claims of the caller's organisation with one status, the most urgent first. */
    claims: query(
      { role: ["clerk", "adjuster"], argument: z.object({ status: Status, after: z.string().optional() }) },
      (state, { status, after }, { callerName }) => {
        const page = state.claims.index("byParty").page({ prefix: [callerName, status], after, limit: 20 });
        return { ...page, entries: page.entries.map(shown) };
      },
    ),

    /** The claims of the caller's organisation whose consignee's name contains the text. */
    search: query(
      { role: ["clerk", "adjuster"], argument: z.string().min(2).max(60) },
      (state, text, context) => {
        const startsWith = [context.callerName, searchTerm(text)] as const;
        return Array.from(state.claims.index("byName").entries({ startsWith, limit: 20 }), shown);
      },
    ),
  },
});
