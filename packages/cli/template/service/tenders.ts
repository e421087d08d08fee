// Every replica runs this service. While `npm run dev` runs, a saved edit applies to the cluster and keeps the data.
import { defineService } from "destiny";
import { bidding } from "./bidding.ts";
import { buying } from "./buying.ts";
import { model } from "./model.ts";

export default defineService({
  name: "tenders",
  ...model.join(buying, bidding),
});
