import type { DefinedContext, DefinedQueryContext } from "@destiny/core/service/calling/call-types";
import type { Answered, SendsOn } from "@destiny/core/service/calling/channel-types";
import { internal } from "@destiny/core/service/calling/checked-function";
import type { Starts } from "@destiny/core/service/calling/job-types";
import { type Collections, collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { JobProgress } from "@destiny/core/service/interface/job-work";
import type { Occurrence } from "@destiny/core/service/interface/recurrence";
import type { Service } from "@destiny/core/service/interface/service";
import { withState } from "@destiny/core/service/interface/with-state";
import type { StandardSchema } from "@destiny/core/service/values/standard-schema";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import {
  type Body,
  firstRow,
  type JobArgument,
  type JobName,
  type Note,
  ORGANISATIONS,
  RANKS,
  ROWS,
  type Row,
  SERIES,
  type SeriesName,
  type Span,
  tagsOf,
} from "./journal.ts";

export const CHANNEL = "erp";
/** The answer command fails for each answer that this divides, until the service is mended. */
const BAD_ANSWERS = 5;
const JOURNAL_PAGE = 1_000;

const COLLECTIONS = {
  rows: collection<Row>()
    .withKey("number")
    .withIndexes({ byRank: ({ rank }) => rank, byTag: { keys: tagsOf } }),
  journal: collection<Note>().withKey("number"),
  /** The id of each job, by its run. */
  runs: collection<string>().withKey("number"),
  flags: collection<true>(),
};
type State = Collections<typeof COLLECTIONS>;
type Abilities =
  | SendsOn<{ erp: { message: StandardSchema<Body> } }>
  | Starts<Record<JobName, { argument: StandardSchema<JobArgument> }>>;
type Context = DefinedContext<Record<string, never>, string, Abilities>;

const ANYTHING: StandardSchema = {
  "~standard": { version: 1, vendor: "destiny", validate: (value) => ({ value }) },
};

function note({ journal }: State, added: Note): void {
  journal.set(journal.size, added);
}

/** Functions call this after their writes, so that a failure has something to undo. */
function failIf(isBad: boolean, { flags }: State): void {
  if (isBad && !flags.has("mended")) throw new Error("the service is not mended yet");
}

function write(state: State, key: number, row: Row | null): void {
  note(state, { type: "write", key, row: row && { ...row } });
  if (row === null) state.rows.delete(key);
  else state.rows.set(key, row);
}

function move(state: State, key: number, rank: number): void {
  const row = state.rows.get(key);
  if (row === undefined) return;
  row.rank = rank % RANKS;
  note(state, { type: "write", key, row: { ...row } });
}

/** Many messages have the same recipient and body, so that only their origin can tell them apart. */
function send(state: State, context: Context, number: number): void {
  const to = ORGANISATIONS[number % ORGANISATIONS.length] as string;
  const body = { text: `text ${number % 3}` };
  note(state, { type: "send", id: context.send(CHANNEL, { to, body }), to, body });
}

function start(state: State, { job, ...span }: Span & { job: JobName }, context: Context): number {
  const argument = { ...span, run: state.runs.size };
  state.runs.set(argument.run, context.startJob(job, argument));
  note(state, { type: "start", job, argument });
  return argument.run;
}

const JOB = {
  argument: ANYTHING,
  over: "rows",
  range: ({ from, to }: JobArgument) => ({ from, to }),
  each(state: State, [key, row]: [number, Row], { run }: JobArgument, context: Context): void {
    note(state, { type: "visit", run, key, visits: row.visits });
    row.visits += 1;
    const draw = key + run;
    if (draw % 4 === 0) move(state, key, row.rank + 137);
    if (draw % 9 === 0) move(state, (key * 7 + run) % ROWS, key * 31);
    if (draw % 48 === 0 || row.isBad) send(state, context, draw);
    failIf(row.isBad, state);
  },
  done(state: State, { run, endsBadly }: JobArgument, _: Context, { visited, failed }: JobProgress): void {
    note(state, { type: "done", run, visited, failed });
    failIf(endsBadly, state);
  },
};

function recurring(series: SeriesName) {
  return (state: State, { at, previous }: Occurrence, context: Context): void => {
    const number = Math.floor(at / SERIES[series].periodMillis);
    note(state, { type: "occurrence", series, at, previous, now: context.now });
    send(state, context, 0);
    if (series === "closing")
      start(state, { job: "byRank", from: 0, to: RANKS / 10, endsBadly: false }, context);
    failIf(number % 4 === 0, state);
  };
}

function repeatFailures(_: State, count: number, context: Context): void {
  for (const { id, isRepeating } of context.failures({ anyCaller: true, limit: count }).failures)
    if (!isRepeating) context.repeatFailure({ id, anyCaller: true });
}

const COMMON = {
  name: "background",
  collections: COLLECTIONS,
  initial({ rows }: State) {
    for (let key = 0; key < ROWS; key += 1) rows.set(key, firstRow(key));
  },
  commands: {
    start,
    repeatFailures,
    put: (state: State, { key, rank, isBad }: Row & { key: number }) =>
      write(state, key, { rank, isBad, visits: state.rows.get(key)?.visits ?? 0 }),
    remove: (state: State, key: number) => write(state, key, null),
    move(state: State, moves: [key: number, rank: number][]) {
      for (const [key, rank] of moves) move(state, key, rank);
    },
    cancel(state: State, run: number, context: Context) {
      if (context.cancel(state.runs.get(run) as string)) note(state, { type: "cancel", run });
    },
    send(state: State, numbers: number[], context: Context) {
      for (const number of numbers) send(state, context, number);
    },
    mend(state: State, _: unknown, context: Context) {
      state.flags.set("mended", true);
      note(state, { type: "mend" });
      return context.now;
    },
    hourly: internal(recurring("hourly") as never),
    closing: internal(recurring("closing") as never),
    answered: internal((state: State, { id, to, message, answer }: Answered<Body, number>) => {
      note(state, { type: "answer", id, to, body: message, answer });
      failIf(answer % BAD_ANSWERS === 0, state);
    }),
  },
  queries: {
    now: (_: State, __: unknown, context: DefinedQueryContext) => context.now,
    /** Whether every job has ended, and no failure is left. */
    isAtRest: ({ runs }: State, _: unknown, context: DefinedQueryContext) =>
      context.failures({ anyCaller: true }).failures.length === 0 &&
      [...runs.entries()].every(([, id]) => ["done", "cancelled"].includes(context.job(id)?.status ?? "")),
    journal: ({ journal }: State, from: number) =>
      [...journal.entries({ from, limit: JOURNAL_PAGE })].map(([, each]) => each),
  },
  jobs: { byKey: JOB, byRank: { ...JOB, index: "byRank" }, byTag: { ...JOB, index: "byTag" } },
  recurring: {
    hourly: { cron: SERIES.hourly.cron, timeZone: "UTC" },
    closing: { cron: SERIES.closing.cron, timeZone: "UTC" },
  },
  channels: { [CHANNEL]: { message: ANYTHING, answer: "answered" } },
};

/** A service with jobs, recurring commands and messages, which notes in a journal all that it does. */
export const FIRST: ServiceVersion = defineService(COMMON as never);

/** The same code as a later version, which takes over the jobs, series, failures and messages. */
export const SECOND: ServiceVersion = defineService({
  ...COMMON,
  version: "2",
  previous: FIRST,
  fromPrevious: "unchanged",
} as never);

const JOB_COMMAND = encodeUtf8('["job:');
const JOB_COST_FACTOR = 12;

/** Counts each command of a job as costly, so that a few hundred entries take many rounds, with calls between them. */
export function withCostlyJobs(service: Service): Service {
  const apply: Service["apply"] = (body, invocation) => {
    const work = invocation?.work ?? { units: 0 };
    const before = work.units;
    const result = service.apply(body, invocation);
    if (sameBytes(body.subarray(0, JOB_COMMAND.length), JOB_COMMAND))
      work.units = before + JOB_COST_FACTOR * (work.units - before);
    return result;
  };
  return { ...withState(service, service.state), apply };
}
