// Screens the cases of an operation, and confirms the suspects with whole calls.
import { type Case, type Family, sourceOf } from "./case.ts";
import { type Call, describeCall, type Finding, noteCall, type Progress } from "./report.ts";
import type { Estimate } from "./screen.ts";
import { type Cost, excessOf } from "./subject.ts";
import { type Target, WatchedChild } from "./watched-child.ts";

/** With more repetitions on one operand, V8 has probably moved the operation out of the loop. */
const DEAR_REPETITIONS_MAX = 1_000;
/** More than any limit allows. */
const ENDLESS = 1e9;

/** A case with its place in the loaded batch. */
export interface Drawn extends Case {
  readonly id: string;
  readonly family: Family;
  readonly operation: string;
  readonly at: number;
}

type Suspect = Estimate & { readonly drawn: Drawn };

const ratio = (cost: Cost, bound: Cost): number =>
  Math.max(cost.millis / bound.millis, cost.megabytes / bound.megabytes);

/** Adds to a {@link Progress}, and prints each finding. */
export class Search {
  /** The process that has the batch. */
  readonly child: WatchedChild;
  readonly #excessMax: number;
  readonly #target: Target;
  readonly #progress: Progress;

  /** `excessMax` is the factor from which a price is too high. */
  constructor(target: Target, progress: Progress, excessMax: number) {
    this.#excessMax = excessMax;
    this.#target = target;
    this.#progress = progress;
    this.child = new WatchedChild(target);
  }

  /** Examines cases of one operation. `isForced` makes each case a suspect. */
  async examine(cases: readonly Drawn[], isForced = false): Promise<void> {
    const found = (): Finding[] =>
      this.#progress.findings.filter((each) => each.operation === cases[0]?.operation);
    // Each further case of such an operation would cost a process.
    if (found().some(({ end }) => end === "was stopped" || end === "crashed")) return;
    const all = await (cases[0]?.sizes ? this.#exhaust(cases[0]) : this.#screen(cases));
    all.sort((a, b) => b.millis - a.millis);
    if (found().filter(({ kind }) => kind === "too cheap").length < 2)
      await this.#findCheap(all, isForced ? 0 : 0.9);
    if (!found().some(({ kind }) => kind === "too dear")) await this.#findDear(all);
  }

  async #screen(cases: readonly Drawn[]): Promise<Suspect[]> {
    const suspects: Suspect[] = [];
    for (const drawn of cases) {
      const answer = await this.child.ask("screen", drawn.at);
      const fits = "end" in answer || answer.length > 0;
      this.#progress[fits ? "cases" : "skipped"] += 1;
      this.#progress.fitted[drawn.operation] ||= fits;
      if ("end" in answer)
        return [
          ...suspects,
          { ...answer, millis: Number.MAX_VALUE, repetitions: drawn.isRepeated ? ENDLESS : 1, drawn },
        ];
      suspects.push(...answer.map((estimate) => ({ ...estimate, drawn })));
    }
    return suspects;
  }

  async #measure(
    child: WatchedChild,
    { drawn, size, repetitions }: Pick<Suspect, "drawn" | "size" | "repetitions">,
  ): Promise<Call> {
    if (child !== this.child) child.use(drawn.family, [drawn]);
    const measured = await child.ask("measure", child === this.child ? drawn.at : 0, size, repetitions);
    return {
      ...measured,
      id: drawn.id,
      operation: drawn.operation,
      source: sourceOf(drawn),
      size,
      repetitions,
    };
  }

  /** Confirms the costliest estimates that are above this part of the bound, until one is a finding. */
  async #findCheap(all: readonly Suspect[], part: number): Promise<void> {
    const isCostly = (cost: Cost): boolean => ratio(cost, this.#target.bound) >= part;
    const worst = (key: keyof Cost, isSingle: boolean): Suspect[] =>
      all
        .filter(
          (each) => each[key] >= part * this.#target.bound[key] && (each.repetitions === 1) === isSingle,
        )
        .sort((a, b) => b[key] - a[key])
        .slice(0, 2);
    const suspects = [false, true].flatMap((isSingle) => [
      ...worst("millis", isSingle),
      ...worst("megabytes", isSingle),
    ]);
    for (const rough of new Set(suspects)) {
      const answer =
        rough.plainShare === undefined ? [] : await this.child.ask("refine", rough.drawn.at, rough.size);
      const suspect = "end" in answer ? rough : { ...rough, ...answer[0] };
      if (isCostly(suspect) && (await this.#confirmCheap(suspect))) return;
    }
  }

  async #confirmCheap(suspect: Suspect): Promise<boolean> {
    const { bound } = this.#target;
    const isAbove = (call: Call, part: number): boolean =>
      call.end === "crashed" || ratio(call, bound) > part;
    // A clear suspect would only end the process that has the batch.
    if (!("end" in suspect) && (suspect.repetitions === 1 || ratio(suspect, bound) < 10)) {
      const first = await this.#measure(this.child, suspect);
      if (!isAbove(first, 0.85)) {
        noteCall(this.#progress, first);
        return false;
      }
    }
    const fresh = new WatchedChild(this.#target);
    const call = await this.#measure(fresh, suspect).finally(() => fresh.stop());
    noteCall(this.#progress, call);
    if (isAbove(call, 1)) this.#report({ ...call, kind: "too cheap" });
    return isAbove(call, 1);
  }

  /** A call that its other steps have stopped would fail at any price. */
  #isDear(call: Parameters<typeof excessOf>[0] & Pick<Call, "plainShare">): boolean {
    return (call.plainShare ?? 1) < 1 && excessOf(call) > this.#excessMax;
  }

  async #findDear(all: readonly Suspect[]): Promise<void> {
    const suspect = all.findLast((each) => this.#isDear(each) && each.repetitions <= DEAR_REPETITIONS_MAX);
    const call = suspect && (await this.#measure(this.child, suspect));
    if (call?.end === "reached the limit" && this.#isDear(call)) this.#report({ ...call, kind: "too dear" });
  }

  /** Runs a case with given sizes up to the limit, for each size. */
  async #exhaust(drawn: Drawn): Promise<Suspect[]> {
    const suspects: Suspect[] = [];
    this.#progress.cases += 1;
    this.#progress.fitted[drawn.operation] = true;
    for (const size of drawn.sizes ?? []) {
      const call = await this.#measure(this.child, { drawn, size, repetitions: ENDLESS });
      if (call.end === "threw" || call.end === "had no operands") throw new Error(describeCall(call));
      noteCall(this.#progress, call);
      this.#progress.everydayMillis.push(call.millis);
      if (this.#isDear(call)) this.#report({ ...call, kind: "too dear" });
      const stepsOf = async (count: number) =>
        (await this.child.ask("count", drawn.at, size, count))?.steps ?? 0;
      const each = (await stepsOf(2)) - (await stepsOf(1));
      suspects.push({
        ...call,
        drawn,
        repetitions: each > 0 ? Math.ceil((call.steps ?? 0) / each) : ENDLESS,
      });
    }
    return suspects;
  }

  #report(finding: Finding): void {
    this.#progress.findings.push(finding);
    process.stdout.write(`${finding.kind}: ${describeCall(finding)}\n`);
  }
}
