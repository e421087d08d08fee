import { type PlantedBug, plant } from "../planted-bug.ts";

const SIMULATED = { source: "docs/design.md#scheduled-work", callers: true, background: true };
const WALKS = "packages/core/src/service/collections/jobs/walks.ts";
const EXECUTION = "packages/core/src/replica/execution";
const ACKNOWLEDGING = "packages/core/src/replica/execution/invocation/message-operations.ts";

/** Bugs of jobs, recurring commands and messages. */
export const BACKGROUND_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "background-mark-ignored": {
    title: "visits each entry that moves ahead of its job, also if it was visited or came later",
    ...SIMULATED,
    oracle: "S25 jobs",
    file: WALKS,
    find: "isPlace && !isMarked ? entry : null",
    replace: "isPlace ? entry : null",
  },
  "background-entry-skipped": {
    title: "forgets an entry that has moved behind its job",
    ...SIMULATED,
    oracle: "S25 jobs",
    file: WALKS,
    find: "if (this.#unmark(mark)) return;",
    replace: "if (this.#unmark(mark) || wasAhead) return;",
  },
  "background-occurrence-twice": {
    title: "keeps a failed occurrence, and also plans it again",
    ...SIMULATED,
    oracle: "S26 recurring",
    file: `${EXECUTION}/time/recurring-commands.ts`,
    find: "calendar.following(at, now)",
    replace: "hasFailed && this.#seriesOf(name).last?.at !== at ? at : calendar.following(at, now)",
  },
  "background-occurrence-lost": {
    title: "makes up only the first occurrence of an outage",
    ...SIMULATED,
    oracle: "S26 recurring",
    file: `${EXECUTION}/time/calendar.ts`,
    find: "const next = this.after(at);",
    replace: "const next = this.after(Math.max(at, now));",
  },
  "background-key-shared": {
    title: "gives the equal messages of one command one key",
    ...SIMULATED,
    oracle: "S27 messages",
    file: `${EXECUTION}/invocation/message-changes.ts`,
    find: ".u32(this.#countTo(to, channel))",
  },
  "background-key-shared-by-commands": {
    title: "gives the equal messages of different commands one key",
    ...SIMULATED,
    oracle: "S27 messages",
    file: `${EXECUTION}/invocation/message-changes.ts`,
    find: ".digest(this.#command.id)",
  },
  "background-answer-twice": {
    title: "schedules the answer command of an acknowledgement twice",
    ...SIMULATED,
    oracle: "S28 answers",
    file: ACKNOWLEDGING,
    find: "if (refusal) return refusal;",
    replace: "if (refusal) return refusal; if (answer) scheduleAnswer(message, answer, asking);",
  },
  "background-answer-for-next-message": {
    title: "takes a repeated acknowledgement for that of the following message",
    ...SIMULATED,
    oracle: "S28 answers",
    file: ACKNOWLEDGING,
    find: "table.find(to, channel, number);",
    replace: "table.pageOf(to, channel, number - 1, 1)[0];",
    more: [
      {
        file: ACKNOWLEDGING,
        find: "table.remove(to, channel, number);",
        replace: "table.remove(to, channel, message.number);",
      },
    ],
  },
});
