import { Counts } from "@destiny/core/kernel/counts";
import { expect, test } from "vitest";
import { seedsFrom } from "../test-scope.ts";
import { AttachmentCampaign } from "./attachment-campaign.ts";

const SEEDS_MIN = 4;
/** More seeds run only while an event has not occurred. */
const SEEDS_MAX = 40;
const EVENTS = [
  "accepted",
  "erased",
  "expired",
  "lies",
  "crashes",
  "state transfers",
  "wiped disks",
  "damaged disks",
  "changes",
  "claimed ids",
  "uploads",
  "continued uploads",
  "cancelled",
  "downloads across a change",
];

test("no accepted attachment is lost, and no erased one returns", async () => {
  const tally = new Counts<string>();
  const missing = (): string[] => EVENTS.filter((event) => tally.of(event) === 0);
  for (const [index, seed] of seedsFrom(0, SEEDS_MAX).entries()) {
    if (index >= SEEDS_MIN && missing().length === 0) break;
    await expect(new AttachmentCampaign(seed, tally).run(), `seed ${seed}`).resolves.toBeUndefined();
  }
  expect(missing()).toEqual([]);
});
