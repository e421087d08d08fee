// The directors of two organisations together change the rate of interest and the time for an answer.
import { command, query } from "destiny";
import { z } from "zod";
import { model, Terms } from "./model.ts";
import { approve, found } from "./plumbing.ts";

export const terms = model.part({
  commands: {
    propose: command(
      { role: "director", argument: Terms },
      ({ proposals }, terms, { risingId, callerName }) => {
        proposals.insert(risingId, { terms, approvedBy: [callerName] });
        return risingId;
      },
    ),
    approve: command({ role: "director", argument: z.string() }, (state, id, { callerName }) => {
      const proposal = found(state.proposals.get(id), "proposal");
      if (!approve(proposal, callerName)) return;
      state.terms.set("current", proposal.terms);
      state.proposals.delete(id);
    }),
  },
  queries: { proposals: query({ role: "director" }, ({ proposals }) => proposals.page({ reverse: true })) },
});
