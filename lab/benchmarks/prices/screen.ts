// Estimates from short runs what a case costs when it uses its whole limit.
import type { Ending } from "./build.ts";
import type { Cost, Subject } from "./subject.ts";

const SIZE_MIN = 8;
const SIZE_MAX = 500_000;
/** Operands stop growing when one repetition costs this much. */
const SAMPLE_MAX: Cost = { millis: 5, megabytes: 8 };

/** A call, and its expected cost. */
export interface Estimate extends Cost {
  readonly size: number;
  readonly repetitions: number;
  /** Present if the repetitions just exceed the limit: the part of the limit that they use without size steps. */
  readonly plainShare?: number;
  /** With `plainShare`: the count at the limit. */
  readonly steps?: number;
}

type Sample = Cost & Ending & { readonly size: number };

/** Single runs with growing operands. */
function grow(subject: Subject): Sample[] {
  const samples: Sample[] = [];
  for (let size = SIZE_MIN; subject.prepare(size);) {
    let sample = subject.sample(1);
    // A garbage collection or a compilation may have caused that time.
    if (sample.millis > SAMPLE_MAX.millis && size <= 2_048 && subject.prepare(size))
      sample = subject.sample(1);
    samples.push({ ...sample, size });
    if (size === SIZE_MAX || sample.isAtLimit || (size > SIZE_MIN && isAbove(sample, SAMPLE_MAX))) break;
    size = Math.min(SIZE_MAX, size * (sample.millis < 0.4 ? 16 : 4));
  }
  return samples;
}

const isAbove = (cost: Cost, bound: Cost): boolean =>
  cost.millis > bound.millis || cost.megabytes > bound.megabytes;

/** One run with larger operands, if costs go on growing by the same power of the size. */
function ofLargerOperands(before: Sample, last: Sample): Estimate[] {
  const at = (size: number, key: keyof Cost | "share"): number => {
    const power = Math.log(last[key] / before[key]) / Math.log(last.size / before.size);
    return last[key] * (size / last.size) ** Math.min(2, Math.max(1, Math.round(power) || 1));
  };
  let fitting = SIZE_MAX;
  while (fitting > last.size && at(fitting, "share") > 1) fitting = Math.floor(0.8 * fitting);
  // The largest size is tried although it exceeds the limit, because an operation may be charged only after its work.
  return [...new Set([fitting, SIZE_MAX])].map((size) => ({
    size,
    repetitions: 1,
    millis: at(size, "millis"),
    megabytes: at(size, "megabytes"),
  }));
}

/** Repeats a short run that has taken more than `millis`, because one interruption would multiply its estimate. */
function steadySample(run: () => Cost & Ending, millis: number): Cost & Ending {
  const first = run();
  if (first.millis <= millis || first.millis > 10 || first.isAtLimit) return first;
  const second = run();
  return second.millis < first.millis ? second : first;
}

/** As many repetitions as the limit allows, estimated from a run of about `millis`. */
function ofRepetitions(
  subject: Subject,
  size: number,
  millis: number,
  kind: "sample" | "sampleKept",
): Estimate[] {
  if (!subject.prepare(size)) return [];
  const idle = subject.run(0);
  let estimate: Estimate[] = [];
  for (let count = 1; ;) {
    const sample = steadySample(() => subject[kind](count), millis);
    if (sample.outcome?.ok !== true) return estimate;
    const factor = 1 / Math.max(sample.share - idle.plainShare, sample.share / 100);
    const cost = { millis: sample.millis * factor, megabytes: sample.megabytes * factor };
    const repetitions = Math.ceil(1.1 * count * factor);
    const plainShare = ((sample.plainShare - idle.plainShare) * repetitions) / count;
    estimate = [{ ...cost, size, repetitions, plainShare, steps: (sample.steps - idle.steps) * factor }];
    if ((count > 1 && sample.millis > millis) || sample.millis > 30 || sample.megabytes > 16 || factor < 5)
      return estimate;
    count *= Math.ceil(Math.min(32, factor / 2, Math.max(2, (1.2 * millis) / sample.millis)));
  }
}

/** A better estimate of the repetitions: V8 has time to optimise them, and their garbage does not count. */
export const refine = (subject: Subject, size: number): Estimate[] =>
  ofRepetitions(subject, size, 15, "sampleKept");

/** The costliest calls that a case allows. Empty if the case only throws a `TypeError`. */
export function screen(subject: Subject): Estimate[] {
  // This first run also compiles the case.
  if (!subject.prepare(SIZE_MIN) || Object(subject.run(1).error).name === "TypeError") return [];
  const samples = grow(subject);
  const before = samples.at(-2);
  const last = samples.at(-1);
  if (last === undefined) return [];
  const { size, millis, megabytes } = last;
  const passed = samples.filter(({ outcome }) => outcome?.ok && subject.source.isRepeated);
  return [
    ...(before && isAbove(last, SAMPLE_MAX)
      ? ofLargerOperands(before, last)
      : [{ size, millis, megabytes, repetitions: 1 }]),
    ...passed
      .filter((_, at) => at === 0 || at === passed.length - 1)
      .flatMap((each) => ofRepetitions(subject, each.size, 0.5, "sample")),
  ];
}
