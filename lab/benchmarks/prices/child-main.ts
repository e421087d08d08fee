// The process in which cases run. Its argument is a checkout.
import { type Execute, place } from "./build.ts";
import type { Case, Family } from "./case.ts";
import { programOf } from "./program.ts";
import { refine, screen } from "./screen.ts";
import { Subject } from "./subject.ts";

let subjects: Subject[] = [];
const subjectAt = (at: number): Subject => subjects[at] as Subject;

const REQUESTS = {
  load(family: Family, cases: readonly Case[]): null {
    const start = place(programOf(family, cases));
    const shared = start();
    const needsEmptyState = family === "state" || family === "collection";
    subjects = cases.map(
      (each, at) => new Subject(each, at, needsEmptyState ? start : (): Execute => shared),
    );
    return null;
  },
  /** The results of a case's calls, until it returns nothing. */
  results(at: number, size: number): unknown[] {
    subjectAt(at).prepare(size);
    for (const results = []; ;) {
      const { outcome, error } = subjectAt(at).run(1);
      if (outcome?.ok !== true) throw error;
      const result: unknown = JSON.parse(Buffer.from(outcome.result).toString());
      if (result === null) return results;
      results.push(result);
    }
  },
  count: (at: number, size: number, repetitions: number) => subjectAt(at).count(size, repetitions),
  screen: (at: number) => screen(subjectAt(at)),
  refine: (at: number, size: number) => refine(subjectAt(at), size),
  measure: (at: number, size: number, repetitions: number) => subjectAt(at).measure(size, repetitions),
};

/** What the child does for its parent. */
export type Requests = typeof REQUESTS;

process.on("message", ([name, ...args]: [keyof Requests, ...unknown[]]) => {
  let message: object;
  try {
    message = { answer: Reflect.apply(REQUESTS[name], undefined, args) };
  } catch (error) {
    message = { failure: String(Object(error).stack ?? error) };
  }
  // Node first handles the promises that the case has rejected.
  setImmediate(() => process.send?.(message));
});
