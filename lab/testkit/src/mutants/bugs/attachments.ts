import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/design.md#attachments";
const REPLICA = "packages/core/src/replica";
const TABLE = `${REPLICA}/state/attachments/attachment-table.ts`;
const KEEPER = `${REPLICA}/attachments/attachment-keeper.ts`;
const INVOCATION = `${REPLICA}/execution/invocation`;
const CLIENT = "packages/client/src";
const ANSWERS = "packages/node/src/host/attachments/transfer-answers.ts";
const TESTS = "lab/testkit/src/attachments";
const CAMPAIGN = {
  source,
  test: [`${TESTS}/attachment-campaign.slow.test.ts`, "no accepted attachment"],
} as const;

/** Bugs that lose an accepted attachment, keep an erased one, or break a transfer. */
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
    find: "this.#isInCommand = false;",
    replace:
      "this.#isInCommand = false; if (!hasReturned || refusal !== null) this.#attachmentChanges?.commit();",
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
  "attachments-id-unreserved": {
    title: "gives an id to whoever announces it first, as 0.8.0 does",
    file: `${REPLICA}/execution/attachment-runner.ts`,
    find: "this.#table.isReservedAgainst(announcement.id, caller)",
    replace: "false",
    ...CAMPAIGN,
  },
  "attachments-lock-copied": {
    title: "gives a lock to whoever shows it first",
    file: TABLE,
    find: " || rank < held.rank",
    ...CAMPAIGN,
  },
  "attachments-no-cancellation": {
    title: "keeps an upload that is given up, as 0.8.0 does",
    file: `${CLIENT}/attachments/attachment-client.ts`,
    find: "this.#port.claims.cancel(id);",
    ...CAMPAIGN,
  },
  "attachments-rival-cancels": {
    title: "lets any caller cancel an upload",
    file: TABLE,
    find: "record?.uploader === caller && isUpload(record)",
    replace: "record !== undefined && isUpload(record)",
    source,
    test: [`${TESTS}/table.test.ts`, "only its uploader cancels"],
  },
  "attachments-starts-over": {
    title: "sends all pieces again after a broken connection, as 0.8.0 does",
    file: ANSWERS,
    find: "uploads.firstLacking(id)",
    replace: "0",
    ...CAMPAIGN,
  },
  "attachments-change-erases": {
    title: "calls an attachment erased while the epoch changes, as 0.8.0 does",
    file: `${REPLICA}/reads/served/served-state.ts`,
    find: "!this.hasReached(START)) return undefined;",
    replace: '!this.hasReached(START)) return "erased";',
    ...CAMPAIGN,
  },
  "attachments-lagging-refusal": {
    title: "believes the refusals of replicas that lag, as 0.8.0 does",
    file: `${CLIENT}/attachments/replica-rounds.ts`,
    find: "error.fault === fault && this.#isCurrent(error)",
    replace: "error.fault === fault",
    ...CAMPAIGN,
  },
  "attachments-refusal-twice": {
    title: "counts a liar's refusal under its numbers of two epochs",
    file: `${CLIENT}/attachments/replica-rounds.ts`,
    find: "this.#followEpoch();",
    source,
    test: [`${CLIENT}/attachments/attachment-client.test.ts`, "refusals of two epochs"],
  },
  "attachments-no-repair": {
    title: "does not fetch a damaged file again",
    file: KEEPER,
    find: "this.#want(record).isHeld = false;",
    ...CAMPAIGN,
  },
});
