// biome-ignore-all lint/suspicious/noConsole: the output of a service is under test.
import { collection, defineService, duplicateKey } from "destiny";

type Booking = { seat: [row: string, number: number]; guest: string; cents: number };

/** So many calls of `rehearse` return. */
export const REHEARSALS = 6;

let remembered = 0;

const depthOf = (levels: number): number => (levels === 0 ? 0 : 1 + depthOf(levels - 1));

function countTo(end: number): number {
  let count = 0;
  while (count < end) count += 1;
  return count;
}

/** A regular expression backtracks inside `with`, where calls are not counted. */
function neverReturn(): void {
  Function("text", "with (/(a+)+b/) test(text)")("a".repeat(99));
}

/** A service with typed keys, a unique index and a sum, whose other commands print, fail, wait or compute. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "theatre",
  refusals: [duplicateKey],
  collections: {
    seats: collection<{ guest: string; cents: number; ticket: string }>()
      .withKey(["string", "number"])
      .withSums("cents")
      .withIndexes({ byGuest: { key: ({ guest }) => guest, unique: true } }),
    counts: collection<number>(),
  },
  commands: {
    book({ seats }, { seat, ...booking }: Booking, { risingId }) {
      seats.insert(seat, { ...booking, ticket: risingId });
      return risingId;
    },
    count({ counts }) {
      counts.set("calls", (counts.get("calls") ?? 0) + 1);
      return counts.get("calls") ?? 0;
    },
    countInAnHour: (_state, _, { schedule, now }) => void schedule(now + 3_600_000, "count"),
    bug({ counts }): null {
      counts.set("calls", -1);
      throw new TypeError("the original text");
    },
    say: (_state, text: string) => console.log(text),
    findCollector({ counts }) {
      void Promise.reject(new Error("late"));
      counts.set("collectors", "gc" in globalThis ? 1 : 0);
      return "gc" in globalThis;
    },
    remember: ({ counts }) => counts.set("remembered", ++remembered),
    recurse: (_state, levels: number) => depthOf(levels),
    spread: (_state, length: number) => Math.max(...Array<number>(length).fill(length)),
    loop: (_state, end: number) => countTo(end),
    rehearse({ counts }) {
      const done = counts.get("rehearsals") ?? 0;
      counts.set("rehearsals", done + 1);
      countTo(600_000);
      if (done === REHEARSALS) neverReturn();
    },
  },
  queries: {
    row: ({ seats }, row: string) => [seats.count({ prefix: [row] }), seats.sum("cents", { prefix: [row] })],
    recall: () => ++remembered,
  },
});
