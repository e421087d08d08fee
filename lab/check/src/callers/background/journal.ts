// What the service notes of each function that has run. A note is undone with its function, like any other write.

/** An entry of the collection over which jobs run. */
export type Row = {
  /** Decides the entry's places in both indexes. */
  rank: number;
  /** Whether a job fails at this entry, until the service is mended. */
  isBad: boolean;
  visits: number;
};

/** The argument of a job. `from` and `to` bound the keys of the collection or of the job's index. */
export type Span = {
  readonly from: number;
  readonly to: number;
  /** Whether `done` fails until the service is mended. */
  readonly endsBadly: boolean;
};

export const JOBS = ["byKey", "byRank", "byTag"] as const;
export type JobName = (typeof JOBS)[number];

/** A job has its id only after its start, so its functions know it by `run`. */
export type JobArgument = Span & { readonly run: number };

export type Body = { readonly text: string };

export type Note =
  | { readonly type: "write"; readonly key: number; readonly row: Row | null }
  | { readonly type: "start"; readonly job: JobName; readonly argument: JobArgument }
  | { readonly type: "visit"; readonly run: number; readonly key: number; readonly visits: number }
  | { readonly type: "cancel"; readonly run: number }
  | { readonly type: "done"; readonly run: number; readonly visited: number; readonly failed: number }
  | { readonly type: "mend" }
  | {
      readonly type: "occurrence";
      readonly series: SeriesName;
      readonly at: number;
      readonly previous: number | null;
      readonly now: number;
    }
  | { readonly type: "send"; readonly id: string; readonly to: string; readonly body: Body }
  | {
      readonly type: "answer";
      readonly id: string;
      readonly to: string;
      readonly body: Body;
      readonly answer: number;
    };

export const ROWS = 300;
export const RANKS = 1_000;
export const TAGS = 12;

/** The entry with this key at the founding. */
export function firstRow(key: number): Row {
  return { rank: (key * 617) % RANKS, isBad: key % 97 === 50, visits: 0 };
}

/** The keys of an entry in the index that has several for each. */
export function tagsOf({ rank }: Row): number[] {
  return [rank % 7, 7 + (rank % 5)];
}

const MINUTE = 60_000;

export type SeriesName = "hourly" | "closing";

/** The recurring commands, each with the distance of its times and the first of them since 1970. */
export const SERIES: Readonly<
  Record<SeriesName, { cron: string; periodMillis: number; firstMillis: number }>
> = {
  hourly: { cron: "0 * * * *", periodMillis: 60 * MINUTE, firstMillis: 0 },
  closing: { cron: "30 */2 * * *", periodMillis: 120 * MINUTE, firstMillis: 30 * MINUTE },
};

export const ORGANISATIONS = ["alpina", "beacon"] as const;
