import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/adr/attachments.md";
const REPLICA = "packages/core/src/replica";
const TABLE = `${REPLICA}/state/attachments/attachment-table.ts`;
const KEEPER = `${REPLICA}/attachments/attachment-keeper.ts`;
const INVOCATION = `${REPLICA}/execution/invocation`;
const TESTS = "lab/testkit/src/attachments";
const CAMPAIGN = {
  source,
  test: [`${TESTS}/attachment-campaign.test.ts`, "no accepted attachment"],
} as const;

/** Bugs that lose an accepted attachment, or keep an erased one. */
export const ATTACHMENT_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "attachments-holder-twice": {
    title: "counts a repeated report as a further holder",
    file: TABLE,
    find: "[...new Set([...record.holders, holder])]",
    replace: "[...record.holders, holder]",
    ...CAMPAIGN,
  },
  "attachments-leaver-holds": {
    title: "counts a member that is about to leave as a lasting holder",
    file: TABLE,
    find: "this.#options.required?.() ?? hostKeys",
    replace: "hostKeys",
    source,
    test: [`${TESTS}/table.test.ts`, "a member that is about to leave"],
  },
  "attachments-inherited-report": {
    title: "keeps the holders of the previous epoch",
    file: TABLE,
    find: 'if (record.holders.length > 0) this.advance(record, "announced");',
    source,
    test: [`${TESTS}/table.test.ts`, "a new member does not inherit"],
  },
  "attachments-taken-expires": {
    title: "lets a taken attachment expire",
    file: TABLE,
    find: 'if (isUpload(record)) this.advance(record, "expired");',
    replace: 'if (record.state !== "expired") this.advance(record, "expired");',
    ...CAMPAIGN,
  },
  "attachments-report-revives": {
    title: "lets late reports make an erased attachment available",
    file: TABLE,
    find: 'record?.state !== "announced"',
    replace: 'record?.state !== "announced" && record?.state !== "erased"',
    ...CAMPAIGN,
  },
  "attachments-failure-commits": {
    title: "takes and erases although the command fails",
    file: `${INVOCATION}/running-invocation.ts`,
    find: "if (hasReturned && refusal === null) this.#attachmentChanges",
    replace: "this.#attachmentChanges",
    ...CAMPAIGN,
  },
  "attachments-rival-takes": {
    title: "lets any caller pass a reference",
    file: `${INVOCATION}/attachment-changes.ts`,
    find: " || record.uploader !== caller",
    ...CAMPAIGN,
  },
  "attachments-early-ready": {
    title: "is ready for a change of members while it lacks attachments",
    file: KEEPER,
    find: "return missing === lost;",
    replace: "return true;",
    ...CAMPAIGN,
  },
  "attachments-one-denial": {
    title: "takes one denial for the loss of an attachment",
    file: `${REPLICA}/attachments/fetches.ts`,
    find: "wanted.denials === peers.length",
    replace: "wanted.denials > 0",
    source,
    test: [`${TESTS}/keeper.test.ts`, "an attachment is lost only"],
  },
  "attachments-early-report": {
    title: "reports an attachment before it has the bytes",
    file: KEEPER,
    find: "wanted?.isHeld === true &&",
    replace: "wanted !== undefined &&",
    ...CAMPAIGN,
  },
  "attachments-replay-fetches": {
    title: "fetches erased attachments while it replays its log",
    file: KEEPER,
    find: " || table.changes < this.#reached",
    ...CAMPAIGN,
  },
  "attachments-late-write": {
    title: "keeps a file whose write ends after the erasure",
    file: KEEPER,
    find: "if (running.isRemoved) yield this.#devices.remove([id]);",
    replace: "if (running.isRemoved) void id;",
    ...CAMPAIGN,
  },
  "attachments-no-repair": {
    title: "does not fetch a damaged file again",
    file: KEEPER,
    find: "this.#want(record).isHeld = false;",
    ...CAMPAIGN,
  },
});
