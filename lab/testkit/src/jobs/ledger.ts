import { collection } from "@destiny/core/service/collections/collection";
import { type DefinedService, defineService } from "@destiny/core/service/defining/define-service";
import type { StandardSchema } from "@destiny/core/service/values/standard-schema";

/** `flaw` says how a visit of the row fails until the ledger is mended. */
interface Row {
  place: number;
  visits: number;
  note: string;
  flaw: "throws" | "unfit" | null;
}

/** What each visit does besides counting. */
export interface Task {
  readonly emits?: boolean;
  readonly schedules?: number;
  readonly note?: string;
  readonly moves?: boolean;
  readonly failsAtEnd?: boolean;
}

type Calls = Record<string, (state: never, argument?: unknown) => unknown>;

/** A schema that takes each value for which `fits` holds. */
function schemaOf<Value>(fits: (value: Value) => boolean = () => true): StandardSchema<Value> {
  const validate = (value: unknown) =>
    fits(value as Value) ? { value: value as Value } : { issues: [{ message: "unfit" }] };
  return { "~standard": { version: 1, vendor: "test", validate } };
}

const LEDGER_COLLECTIONS = {
  rows: collection(schemaOf<Row>(({ visits }) => visits >= 0))
    .withKey("number")
    .withSums("visits")
    .withIndexes({ byPlace: ({ place }) => place }),
  notes: collection<number>(),
};

/** A version of a service with one job, which counts its visits in each row. `more` has further members of the definition. */
export function ledgerWith(more: object = {}): DefinedService<Calls, Calls> {
  return defineService({
    name: "ledger",
    collections: LEDGER_COLLECTIONS,
    jobs: {
      count: {
        argument: schemaOf<Task>(),
        over: "rows",
        index: "byPlace",
        each({ notes }, [key, row], task, { emit, schedule }) {
          row.visits += 1;
          row.note += task.note ?? "";
          if (task.moves) row.place += 20.5;
          if (task.emits) emit("visited", key);
          for (let left = task.schedules ?? 0; left > 0; left -= 1) schedule(2e12, "mend");
          if (row.flaw === null || notes.has("mended")) return;
          notes.set("spoiled", 1);
          if (row.flaw === "throws") throw new Error(`row ${key} is bad`);
          row.visits = -1;
        },
        done({ notes }, task, _, { failed }) {
          if (task.failsAtEnd && !notes.has("mended")) throw new Error("no end");
          notes.set("ends", (notes.get("ends") ?? 0) + 1);
          notes.set("failed", failed);
        },
      },
    },
    commands: {
      fill({ rows }, count: number) {
        for (let key = 0; key < count; key += 1)
          rows.set(key, { place: key, visits: 0, note: "", flaw: null });
      },
      spoil({ rows }, flaws: [number, Row["flaw"]][]) {
        for (const [key, flaw] of flaws) (rows.get(key) as Row).flaw = flaw;
      },
      shorten({ rows }) {
        for (const [, row] of rows.entries()) row.note = "";
      },
      mend: ({ notes }) => notes.set("mended", 1),
      start: (_, task: Task, { startJob }) => startJob("count", task),
      startAndFail(_, task: Task, { startJob }) {
        throw new Error(startJob("count", task));
      },
      cancel: (_, id: string, { cancel }) => cancel(id),
      cancelAny: (_, id: string, { cancel }) => cancel({ id, anyCaller: true }),
      work: () => undefined,
    },
    queries: {
      progress: (_, id: string, { job }) => job(id),
      visits: ({ rows }) => rows.sum("visits"),
      notes: ({ notes }) => Object.fromEntries(notes.entries()),
    },
    ...more,
  }) as never;
}
