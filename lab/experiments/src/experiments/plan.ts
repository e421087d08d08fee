import type { RunResult } from "../run/run-result.ts";
import type { Scenario } from "../run/scenario.ts";
import type { Course } from "./course.ts";

/** Yields the scenarios that it wants next, and is given their outcomes in the same order. */
export type Plan<Result = void> = Generator<readonly Scenario[], Result, readonly RunResult[]>;

/** The course that follows a plan from its start, as far as outcomes are known. */
export function plannedCourse(about: Omit<Course, "next">, begin: () => Plan<unknown>): Course {
  return {
    ...about,
    next(outcomeOf) {
      const plan = begin();
      for (let step = plan.next([]); !step.done;) {
        const outcomes = step.value.map(outcomeOf);
        const missing = step.value.filter((_, index) => outcomes[index] === undefined);
        if (missing.length > 0) return missing;
        step = plan.next(outcomes.filter((outcome) => outcome !== undefined));
      }
      return [];
    },
  };
}
