import { defineService } from "destiny";
import { z } from "zod";
import { closing } from "./closing.ts";
import { handling } from "./handling.ts";
import { model, Office } from "./model.ts";
import { terms } from "./terms.ts";

const Offices = z.record(z.string(), Office);

export const claims = defineService({
  name: "claims",
  ...model.join(handling, closing, terms),
  founding: Offices,
  initial(state, offices: z.infer<typeof Offices>) {
    for (const [organisation, office] of Object.entries(offices)) state.offices.set(organisation, office);
    state.terms.set("current", { basisPoints: 450, daysToAnswer: 10 });
  },
});
