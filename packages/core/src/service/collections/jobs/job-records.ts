import { decodeUtf8 } from "../../../wire/utf8.ts";
import { JOB_LIMITS, type JobProgress, progressIn, type UnfinishedJob } from "../../interface/job-work.ts";
import { parseStored } from "../../values/canonical-json.ts";
import { CATALOG_NAME, type Changes } from "../changes.ts";
import type { Walk } from "./walks.ts";

const LIST_NAME = `${CATALOG_NAME}jobs`;
const FINISHED_NAME = `${CATALOG_NAME}finished jobs`;
const nameOf = (number: number): string => `${CATALOG_NAME}job ${number}`;
/** The bounds of a walk may have half of a surrogate pair, which canonical JSON refuses. */
const { stringify } = JSON;

/** No member is ever undefined, so a record has the same text after it was stored and read. */
export type JobRecord = { -readonly [Name in keyof UnfinishedJob]: UnfinishedJob[Name] } & {
  readonly walk: Walk;
};

/** What stays of a finished job. */
type Progress = Pick<JobRecord, keyof JobProgress>;

interface JobList {
  last: number;
  /** The deficit of the jobs' token bucket, under its stored name. */
  debt: number;
  readonly unfinished: readonly number[];
}

/**
 * Stores one record for each job, a list of the unfinished jobs, and a list of the finished ones. The records of
 * unfinished jobs are also in memory. A command changes those in place, so they are loaded again if it fails.
 */
export class JobRecords {
  unfinished: JobRecord[] = [];
  /** The number of the job that was started last. */
  last = 0;
  deficit = 0;
  readonly #changes: Changes;

  constructor(changes: Changes) {
    this.#changes = changes;
  }

  load(): void {
    const { last = 0, debt = 0, unfinished = [] } = this.#read<JobList>(LIST_NAME) ?? {};
    this.last = last;
    this.deficit = debt;
    this.unfinished = unfinished.map((number) => this.#read(nameOf(number)) as JobRecord);
  }

  /** Reads the state, so that a live query depends on the job. */
  progressOf(number: number): Progress | undefined {
    const record = this.#read<Progress>(nameOf(number));
    return record && progressIn(record);
  }

  save(number: number, record: JobRecord | Progress): void {
    this.#changes.setRecord(nameOf(number), stringify(record));
  }

  /** Stores a job as the last of the unfinished ones. */
  saveAsLast(record: JobRecord): void {
    this.save(record.number, record);
    if (this.unfinished.at(-1) === record) return;
    this.unfinished = [...this.unfinished.filter((each) => each !== record), record];
    this.saveList();
  }

  /** Keeps only the job's progress, and deletes that of the oldest finished job if there are too many. */
  finish(record: JobRecord): void {
    this.unfinished = this.unfinished.filter((each) => each !== record);
    this.saveList();
    this.save(record.number, progressIn(record));
    const finished = [...(this.#read<number[]>(FINISHED_NAME) ?? []), record.number];
    if (finished.length > JOB_LIMITS.finishedMax)
      this.#changes.setRecord(nameOf(finished.shift() as number), null);
    this.#changes.setRecord(FINISHED_NAME, stringify(finished));
  }

  saveList(): void {
    const { last, deficit } = this;
    const list: JobList = { last, debt: deficit, unfinished: this.unfinished.map(({ number }) => number) };
    this.#changes.setRecord(LIST_NAME, stringify(list));
  }

  #read<Record>(name: string): Record | undefined {
    const json = this.#changes.record(name);
    return json && (parseStored(decodeUtf8(json)) as Record);
  }
}
