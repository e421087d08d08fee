import { demand } from "../../oracles/violation.ts";
import type { Tally } from "../../run/tally.ts";
import { firstRow, type JobArgument, type JobName, type Note, ROWS, type Row, tagsOf } from "./journal.ts";

type Of<Type> = Extract<Note, { type: Type }>;

/** What the model knows of one job. */
interface Run extends JobArgument {
  readonly job: JobName;
  /** The entries that were in the range at the start, and have not been visited. */
  readonly unvisited: Set<number>;
  /** Those of them that have been in the range ever since. */
  readonly owed: Set<number>;
  /** The entries at which the job may have failed. A repetition visits them also after the job's end. */
  readonly mayHaveFailed: Set<number>;
  readonly visited: Set<number>;
  status: "running" | "done" | "cancelled";
}

/** S25: replays the journal of a run that has come to rest, with sets in the place of a job's walk. */
export function judgeJobs(journal: readonly Note[], tally: Tally): void {
  const model = new JobModel(tally);
  for (const note of journal) model.take(note);
  model.end();
}

class JobModel {
  readonly #tally: Tally;
  readonly #rows = new Map(Array.from({ length: ROWS }, (_, key) => [key, firstRow(key)]));
  readonly #runs = new Map<number, Run>();
  #isMended = false;
  /** A write that directly follows a visit is mostly part of it. */
  #lastType: Note["type"] = "mend";

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  take(note: Note): void {
    if (note.type === "write") this.#write(note);
    else if (note.type === "start") this.#start(note);
    else if (note.type === "visit") this.#visit(note);
    else if (note.type === "done") this.#done(note);
    else if (note.type === "cancel") this.#cancel(note);
    else if (note.type === "mend") this.#isMended = true;
    this.#lastType = note.type;
  }

  end(): void {
    for (const run of this.#runs.values()) {
      holds(run.status !== "running", run, "has never ended");
      if (run.status === "done") holds(run.owed.size === 0, run, `has never visited ${[...run.owed]}`);
    }
  }

  #start({ job, argument }: Of<"start">): void {
    const within = [...this.#rows].filter(([key, row]) => isWithin({ job, ...argument }, key, row));
    const keys = within.map(([key]) => key);
    this.#runs.set(argument.run, {
      job,
      ...argument,
      unvisited: new Set(keys),
      owed: new Set(keys),
      mayHaveFailed: new Set(within.filter(([, row]) => this.#fails(row)).map(([key]) => key)),
      visited: new Set(),
      status: "running",
    });
  }

  #write({ key, row }: Of<"write">): void {
    if (row === null) this.#rows.delete(key);
    else this.#rows.set(key, { ...row });
    for (const run of this.#runs.values()) this.#follow(run, key, row);
  }

  #follow(run: Run, key: number, row: Row | null): void {
    if (row === null || !isWithin(run, key, row)) run.owed.delete(key);
    if (run.status !== "running") return;
    if (row !== null && this.#fails(row)) run.mayHaveFailed.add(key);
    const isMidway = run.visited.size > 0 && run.owed.size > 0;
    if (isMidway && this.#lastType !== "visit") this.#tally.add("writes while a job is under way");
  }

  #visit({ key, visits, ...note }: Of<"visit">): void {
    const run = this.#runOf(note);
    const row = this.#rows.get(key);
    holds(!run.visited.has(key), run, `visits ${key} twice`);
    holds(run.unvisited.has(key), run, `visits ${key}, which was not in its range at the start`);
    holds(row !== undefined && isWithin(run, key, row), run, `visits ${key}, which has left its range`);
    holds(!this.#fails(row), run, `has failed at ${key}, and its writes stay`);
    holds(visits === row.visits, run, `sees ${visits} earlier visits of ${key}, not ${row.visits}`);
    holds(
      run.status === "running" || run.mayHaveFailed.has(key),
      run,
      `visits ${key} when it is ${run.status}`,
    );
    this.#tally.add(run.status === "running" ? "visited entries" : "repeated entries");
    row.visits += 1;
    run.visited.add(key);
    run.unvisited.delete(key);
    run.owed.delete(key);
  }

  #done({ visited, failed, ...note }: Of<"done">): void {
    const run = this.#runOf(note);
    const skipped = [...run.owed.difference(run.mayHaveFailed)];
    holds(run.status === "running", run, `ends when it is ${run.status}`);
    holds(!run.endsBadly || this.#isMended, run, "has failed at its end, and its writes stay");
    holds(skipped.length === 0, run, `ends without a visit of ${skipped}`);
    holds(visited === run.visited.size, run, `counts ${visited} visits, not ${run.visited.size}`);
    holds(failed >= run.owed.size, run, `counts ${failed} failed entries, not ${run.owed.size}`);
    this.#tally.add("finished jobs");
    run.status = "done";
  }

  #cancel(note: Of<"cancel">): void {
    const run = this.#runOf(note);
    holds(run.status === "running", run, `is cancelled when it is ${run.status}`);
    this.#tally.add("cancelled jobs");
    run.status = "cancelled";
  }

  #fails({ isBad }: Row): boolean {
    return isBad && !this.#isMended;
  }

  #runOf({ run }: { readonly run: number }): Run {
    const known = this.#runs.get(run);
    demand(known !== undefined, "S25 jobs", () => `job ${run} runs, and its start was undone`);
    return known;
  }
}

function isWithin({ job, from, to }: Pick<Run, "job" | "from" | "to">, key: number, row: Row): boolean {
  const places = { byKey: [key], byRank: [row.rank], byTag: tagsOf(row) }[job];
  return places.some((place) => place >= from && place < to);
}

function holds(condition: boolean, { run, job, from, to }: Run, otherwise: string): asserts condition {
  demand(condition, "S25 jobs", () => `job ${run} (${job}, ${from} to ${to}) ${otherwise}`);
}
