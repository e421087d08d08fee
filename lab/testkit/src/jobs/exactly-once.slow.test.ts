// The service notes each write, start, visit and end in a journal. A plain map then follows that journal, and checks
// every visit.
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Collection } from "@destiny/core/service/interface/collection-types";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { expect, test } from "vitest";
import { JobStage } from "./job-stage.ts";

const SEEDS = 40;
const KEYS = 50;
const TAGS = 100;
/** This range of tags is its own mirror image, so an index of mirrored tags lists the same entries in reverse. */
const TAG_RANGE = { from: 20, to: 80 };
const KEY_RANGE = { from: "15", to: "45" };
const JOBS = ["keys", "first", "all"] as const;

type JobName = (typeof JOBS)[number];
/** Sets an entry, changes its tags in place, or deletes it. */
type Write = {
  kind: "set" | "move" | "delete";
  key: string;
  tags: number[];
  writes: Write[];
  isBad: boolean;
};
/** A visit makes the entry's `writes`, and then fails if the entry is bad. */
type Item = Pick<Write, "tags" | "writes" | "isBad">;
type Note =
  | Pick<Write, "kind" | "key" | "tags">
  | { kind: "start"; run: number; job: JobName }
  | { kind: "visit"; run: number; key: string; tags: number[] }
  | { kind: "done"; run: number };

interface State {
  readonly items: Collection<Item>;
  readonly journal: Collection<Note, number>;
  readonly flags: Collection<boolean>;
}

function note({ journal }: State, noted: Note): void {
  journal.set(journal.size, noted);
}

function write(state: State, writes: readonly Write[]): void {
  for (const { kind, key, tags, ...rest } of structuredClone(writes)) {
    const item = state.items.get(key);
    if (kind === "set") state.items.set(key, { tags, ...rest });
    else if (item === undefined) continue;
    else if (kind === "move") item.tags = tags;
    else state.items.delete(key);
    note(state, { kind, key, tags });
  }
}

interface Variant {
  readonly isMirrored: boolean;
  readonly converts: boolean;
  readonly lacked: JobName | null;
}

const INDEXES = [false, true].map((isMirrored) => {
  const keyOf = (tag: number): number => (isMirrored ? TAGS - 1 - tag : tag);
  return {
    first: ({ tags }: Item) => tags.map(keyOf)[0],
    all: { keys: ({ tags }: Item) => tags.map(keyOf) },
  };
});

function versionAfter(
  previous: ServiceVersion | undefined,
  { isMirrored, converts, lacked }: Variant,
): ServiceVersion {
  const common = {
    argument: { "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) } },
    over: "items",
    each(state: State, [key, item]: [string, Item], run: number) {
      note(state, { kind: "visit", run, key, tags: [...item.tags] });
      write(state, item.writes);
      if (item.isBad && !state.flags.has("mended")) throw new Error("bad");
    },
    done: (state: State, run: number) => note(state, { kind: "done", run }),
  };
  const jobs = JOBS.filter((name) => name !== lacked).map((name) => [
    name,
    name === "keys"
      ? { ...common, range: () => KEY_RANGE }
      : { ...common, index: name, range: () => TAG_RANGE },
  ]);
  return defineService({
    name: "tags",
    version: Number(previous?.version ?? 0) + 1,
    ...(previous && { previous }),
    ...(converts && { convertEach: { items: (item: Item) => ({ ...item, converted: true }) } }),
    collections: {
      items: collection<Item>().withIndexes(present(INDEXES[Number(isMirrored)], "indexes")),
      journal: collection<Note>().withKey("number"),
      flags: collection<boolean>(),
    },
    jobs: Object.fromEntries(jobs),
    commands: {
      write(state: State, { writes, fails }: { writes: Write[]; fails: boolean }) {
        write(state, writes);
        if (fails) throw new Error("refused");
      },
      start(
        state: State,
        { job, run, writes }: { job: JobName; run: number; writes: Write[] },
        context: Starting,
      ) {
        write(state, writes);
        note(state, { kind: "start", run, job });
        return context.startJob(job, run);
      },
      mend: ({ flags }: State) => flags.set("mended", true),
    },
    queries: {
      progress: (_: State, id: string, context: Starting) => context.job(id),
      journal: ({ journal }: State, from: number) =>
        journal.page({ from, limit: 1_000 }).entries.map(([, each]) => each),
    },
  } as never);
}

interface Starting {
  startJob(name: string, run: number): string;
  job(id: string): unknown;
}

/** What the model knows of one run of a job. */
interface Run {
  readonly has: (key: string, tags: number[] | undefined) => boolean;
  /** The entries that may still be visited, and those among them that have been in the range throughout. */
  readonly allowed: Set<string>;
  readonly owed: Set<string>;
  visited: number;
  ends: number;
}

class Model {
  readonly runs = new Map<number, Run>();
  readonly #tags = new Map<string, number[]>();

  /** `failed` has the keys whose failures are repeated. A repeat visits whichever entry has the key by then. */
  follow(noted: Note, failed?: (run: number) => Set<string>): void {
    if (noted.kind === "start") return this.#start(noted.run, noted.job);
    if (noted.kind === "done") {
      this.#run(noted.run).ends += 1;
      return;
    }
    if (noted.kind === "visit") {
      const run = this.#run(noted.run);
      const subject = `the visit of ${noted.key} in run ${noted.run}`;
      expect(
        failed ? failed(noted.run).delete(noted.key) : run.ends === 0 && run.allowed.delete(noted.key),
        subject,
      ).toBe(true);
      expect([run.has(noted.key, noted.tags), noted.tags], subject).toEqual([
        true,
        this.#tags.get(noted.key),
      ]);
      run.owed.delete(noted.key);
      run.visited += 1;
      return;
    }
    if (noted.kind === "delete") this.#tags.delete(noted.key);
    else this.#tags.set(noted.key, noted.tags);
    for (const run of this.runs.values()) {
      if (noted.kind === "delete") run.allowed.delete(noted.key);
      if (!run.has(noted.key, this.#tags.get(noted.key))) run.owed.delete(noted.key);
    }
  }

  #start(number: number, job: JobName): void {
    const has: Run["has"] = (key, tags) => {
      if (tags === undefined) return false;
      if (job === "keys") return key >= KEY_RANGE.from && key < KEY_RANGE.to;
      return tags
        .slice(0, job === "first" ? 1 : undefined)
        .some((tag) => tag >= TAG_RANGE.from && tag < TAG_RANGE.to);
    };
    const keys = [...this.#tags].filter(([key, tags]) => has(key, tags)).map(([key]) => key);
    this.runs.set(number, { has, allowed: new Set(keys), owed: new Set(keys), visited: 0, ends: 0 });
  }

  #run(number: number): Run {
    return present(this.runs.get(number), "a run that has started");
  }
}

function drawWrites(random: Random, own?: string): Write[] {
  return Array.from({ length: random.below(own === undefined ? 5 : 3) }, () => {
    const key = own !== undefined && random.chance(0.5) ? own : `${10 + random.below(KEYS)}`;
    const kind = random.chance(0.7) ? "move" : random.chance(0.6) ? "set" : "delete";
    return drawWrite(random, kind, key, own === undefined);
  });
}

function drawWrite(random: Random, kind: Write["kind"], key: string, hasWrites: boolean): Write {
  // Most tags lie in the range, so that most entries stay in it.
  const drawTag = () => (random.chance(0.85) ? 20 + random.below(60) : random.below(TAGS));
  const tags = Array.from({ length: random.chance(0.05) ? 0 : 1 + random.below(3) }, drawTag);
  return { kind, key, tags, writes: hasWrites ? drawWrites(random, key) : [], isBad: random.chance(0.08) };
}

/** Starts jobs among writes, restarts, epochs and versions. Returns their ids. */
function disturb(bed: JobStage, random: Random): string[] {
  const ids: string[] = [];
  const attempt = (run: () => unknown): void => {
    try {
      run();
    } catch (error) {
      expect(String(error)).toMatch(/refused|is being built|has no job/);
    }
  };
  for (let turn = 0; turn < 40; turn += 1) {
    const choice = random.below(20);
    const [job, run, writes] = [JOBS[random.below(3)] as JobName, ids.length, drawWrites(random)];
    if (turn === 0 || choice < 2) attempt(() => ids.push(bed.call<string>("start", { job, run, writes })));
    else if (choice < 10) attempt(() => bed.call("write", { writes, fails: random.chance(0.2) }));
    else if (choice < 16) {
      // A round without calls would finish most jobs.
      bed.stage.state.workLimiter.isIdle = false;
      bed.round(300);
    } else if (choice === 16) bed.restart();
    else if (choice === 17) bed.enterEpoch(random.chance(0.5) ? bed.clock : undefined);
    else {
      const variant = {
        isMirrored: random.chance(0.5),
        converts: random.chance(0.3),
        lacked: random.chance(0.3) ? job : null,
      };
      bed.upgrade(versionAfter(bed.version, variant));
    }
  }
  return ids;
}

const PLAIN: Variant = { isMirrored: false, converts: false, lacked: null };

test.each(Array.from({ length: SEEDS }, (_, seed) => seed))(
  "each entry is visited exactly once: seed %i",
  (seed) => {
    const random = new Random(seed);
    const bed = new JobStage(versionAfter(undefined, PLAIN));
    const writes = Array.from({ length: KEYS - 10 }, () =>
      drawWrite(random, "set", `${10 + random.below(KEYS)}`, true),
    );
    bed.call("write", { writes, fails: false });
    // The commands of jobs then have between one and many entries, and a round has few commands.
    bed.extraUnits = ([name]) =>
      String(name).startsWith("job:") ? ([0, 4_000, 15_000][random.below(3)] as number) : 0;
    const ids = disturb(bed, random);

    // A version with all jobs lets those go on that have stopped.
    bed.upgrade(versionAfter(bed.version, PLAIN));
    bed.settle();
    for (const { number, key } of bed.failures)
      if (key === undefined) bed.stage.state.time.commands.failures.repeat(number);
    bed.round(2_000);
    bed.settle();

    const model = new Model();
    let followed = 0;
    const follow = (failed?: (run: number) => Set<string>): void => {
      const notes = bed.call<Note[]>("journal", followed, "reader");
      for (const noted of notes) model.follow(noted, failed);
      followed += notes.length;
      if (notes.length > 0) follow(failed);
    };
    follow();
    const failed = ids.map((id) =>
      bed.failures.filter(({ source }) => source === id).map(({ key }) => key as string),
    );
    for (const [at, id] of ids.entries()) {
      const { owed, visited, ends } = present(model.runs.get(at), "a run");
      const keys = failed[at] as string[];
      expect(
        [...owed].filter((key) => !keys.includes(key)),
        `never visited by ${id}`,
      ).toEqual([]);
      expect(new Set(keys).size).toBe(keys.length);
      expect({ ...bed.progress(id), ends }).toMatchObject({
        status: "done",
        visited,
        failed: keys.length,
        ends: 1,
      });
    }

    bed.call("mend");
    bed.forAllFailures("repeat");
    bed.settle();
    const left = failed.map((keys) => new Set(keys));
    follow((run) => left[run] as Set<string>);
    expect([bed.failures, [...model.runs.values()].flatMap(({ owed }) => [...owed])]).toEqual([[], []]);
    expect(ids.map((id) => bed.progress(id).failed)).toEqual(ids.map(() => 0));
  },
);
