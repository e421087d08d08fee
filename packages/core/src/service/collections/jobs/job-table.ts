import { present } from "../../../kernel/invariant.ts";
import { isWithinQuota } from "../../../kernel/quotas.ts";
import type { ByteRange } from "../../../wire/byte-ranges.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import type { IndexKey } from "../../interface/collection-types.ts";
import {
  JOB_ID_PREFIX,
  JOB_LIMITS,
  type JobPace,
  type JobProgress,
  progressIn,
} from "../../interface/job-work.ts";
import type { JobScope, NewJob, StoredJobs, Visit } from "../../storage/stored-jobs.ts";
import { COLLECTION_LIMITS } from "../limits.ts";
import type { OpenChanges } from "../open/open-changes.ts";
import type { OpenEntry } from "../open/open-entry.ts";
import type { Span } from "../ranges.ts";
import { StoredCollection } from "../stored-collection.ts";
import { type JobRecord, JobRecords } from "./job-records.ts";
import { type Rows, Walks } from "./walks.ts";

/** The jobs over the collections of one state. All methods that change a job must run inside a change of the state. */
export class JobTable implements StoredJobs {
  readonly records: JobRecords;
  /** By the name of the collection. */
  readonly rows: Map<string, Rows> = new Map();
  /** As `JobWork.takeFailedAt`. */
  failedAt: number | null = null;
  readonly #changes: OpenChanges;
  readonly #walks: Walks;

  constructor(changes: OpenChanges) {
    this.#changes = changes;
    this.records = new JobRecords(changes);
    this.#walks = new Walks(changes);
  }

  start({ name, given, caller, user, restoreMark }: NewJob, scope: JobScope): string {
    const { records } = this;
    const own = records.unfinished.filter((each) => accountOf(each.caller) === accountOf(caller)).length;
    if (!isWithinQuota(own + 1, records.unfinished.length + 1, JOB_LIMITS.unfinishedMax))
      throw new Error(
        `startJob: too many jobs are unfinished, of which this caller's organisation or key has ${own}: wait, or cancel one`,
      );
    const { walk, total } = this.#walks.begin(this.#rowsOf(scope), this.#spanOf(scope));
    const number = Math.max(records.last, restoreMark) + 1;
    const id = JOB_ID_PREFIX + number;
    records.last = number;
    records.saveAsLast({
      id,
      name,
      status: "running",
      total,
      visited: 0,
      failed: 0,
      number,
      caller,
      given,
      walk,
      pace: null,
      stoppedBy: null,
      user: user ? { organisation: user.organisation, user: user.user, roles: [...user.roles] } : null,
    });
    return id;
  }

  progress(number: number): JobProgress | undefined {
    return this.records.progressOf(number);
  }

  find(number: number): JobRecord | undefined {
    const job = this.#unfinished(number);
    return job?.status === "cancelled" ? undefined : job;
  }

  /** The job stays among the unfinished ones until {@link clear} has deleted its marks. */
  cancel(number: number): void {
    const job = present(this.#unfinished(number), "an unfinished job");
    job.status = "cancelled";
    job.walk.next = null;
    this.records.save(number, job);
  }

  advance(...[number, scope, count, run]: Parameters<StoredJobs["advance"]>): void {
    this.failedAt = null;
    const { job, rows, span } = this.#open(number, scope);
    job.status = "running";
    job.stoppedBy = null;
    if (this.#walks.isOver(job)) return this.#end(job, run.done);
    let passed = 0;
    for (const entry of count === 0 ? [] : this.#walks.pass(job, rows, count)) {
      this.failedAt = passed;
      if (entry !== null && this.#visit(rows, span, entry, run.each)) job.visited += 1;
      passed += 1;
      if (passed === count || this.find(number) === undefined) break;
    }
    // What fails from here on, such as a quota, may be due to any of the entries.
    this.failedAt = null;
    this.records.save(number, job);
  }

  #end(job: JobRecord, done: (progress: JobProgress) => void): void {
    this.failedAt = 0;
    job.status = "done";
    // `done` may start a job in the place of this one.
    this.records.finish(job);
    done(progressIn(job));
  }

  skip(number: number, scope: JobScope): IndexKey[] {
    const { job, rows } = this.#open(number, scope);
    const [entry] = this.#walks.pass(job, rows, 0);
    if (entry) job.failed += 1;
    this.records.save(number, job);
    return entry ? [rows.access.keyAt(entry)] : [];
  }

  revisit(number: number, scope: JobScope, key: unknown, each: Visit): void {
    const rows = this.#rowsOf(scope);
    const isVisited = this.#visit(rows, this.#spanOf(scope), rows.access.open(key), each);
    const job = this.#unfinished(number) ?? this.records.progressOf(number);
    if (job === undefined) return;
    job.failed -= 1;
    job.visited += Number(isVisited);
    this.records.save(number, job);
  }

  /** Returns false for an entry that has left the span. */
  #visit({ access }: Rows, span: Span, entry: OpenEntry, each: Visit): boolean {
    if (this.#walks.placeOf(span, entry) === undefined) return false;
    each(access.keyAt(entry), access.valueAt(entry));
    this.#changes.endFunction();
    return true;
  }

  beforeWrite(collection: string, entry: OpenEntry, keys: ByteRange | null): void {
    for (const job of this.records.unfinished)
      if (job.walk.collection === collection) this.#walks.beforeWrite(job, entry, keys);
  }

  /** Whether a job has yet to pass rows of this index, which must therefore stay. */
  isWalking(indexId: number): boolean {
    return this.records.unfinished.some(({ walk }) => walk.indexId === indexId && walk.next !== null);
  }

  setPace(number: number, pace: JobPace): void {
    const job = this.#unfinished(number);
    if (job === undefined) return;
    job.pace = pace;
    this.records.saveAsLast(job);
  }

  stop(number: number, failure: number): void {
    const job = present(this.find(number), "a running job");
    job.status = "stopped";
    job.stoppedBy = failure;
    this.records.save(number, job);
  }

  clear(number: number): void {
    const job = present(this.#unfinished(number), "an unfinished job");
    this.cancel(number);
    if (this.#walks.clear(number, COLLECTION_LIMITS.stepEntriesMax)) this.records.finish(job);
    else this.records.saveAsLast(job);
  }

  #unfinished(number: number): JobRecord | undefined {
    return this.records.unfinished.find((each) => each.number === number);
  }

  #open(number: number, scope: JobScope): { job: JobRecord; rows: Rows; span: Span } {
    const job = present(this.find(number), "a job that is running or stopped");
    const { collection } = job.walk;
    if (scope.collection !== collection)
      throw new Error(
        `the job ${job.name} began over ${collection}, and is now declared over ${scope.collection}`,
      );
    return { job, rows: this.#rowsOf(scope), span: this.#spanOf(scope) };
  }

  #rowsOf({ collection }: JobScope): Rows {
    return present(this.rows.get(collection), "the collection of a declared job");
  }

  #spanOf(scope: JobScope): Span {
    const { table, access } = this.#rowsOf(scope);
    const collection = new StoredCollection(table, this.#changes, access);
    return (scope.index === undefined ? collection : collection.index(scope.index)).span(
      scope.range as never,
    );
  }
}
