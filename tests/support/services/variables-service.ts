// Services whose functions use the variables of their module.
import { collection, defineService } from "destiny";

export const seen = { calls: 0 };
let counter = 0;
let began: number | undefined;
const squares = new Map<number, number>();

function define() {
  return defineService({
    name: "current",
    collections: { items: collection<{ value: number }>().withIndexes({ byValue: ({ value }) => value }) },
    initial: ({ items }) => items.set("first", { value: 0 }),
    commands: {
      returns: () => ++counter,
      stores: ({ items }) => items.set("count", { value: ++counter }),
      emits: (_state, _: null, { emit }) => emit("counted", ++counter),
      schedules: (_state, _: null, { schedule, now }) => void schedule(now + ++counter, "returns"),
      throws: () => {
        if (++counter > 1) throw new Error("again");
      },
      began: () => (began ??= Date.now()),
      cached: ({ items }, root: number, { id, caller, emit, schedule, cancel }) => {
        seen.calls += 1;
        const value = squares.get(root) ?? root * root;
        squares.set(root, value);
        items.set(`${items.size}`, { value });
        emit("stored", [id, caller, Math.random()]);
        const planned = schedule(Date.now() + 1, "returns");
        return [planned, cancel(planned), items.delete("first")];
      },
      // biome-ignore lint/suspicious/noConsole: the test counts the output.
      prints: () => console.log("printed"),
    },
    queries: { reads: () => counter },
  });
}

export const current = define();
export const defineLater = () => define();

export const plain = defineService({
  name: "plain",
  rules: "0.7",
  initial: () => ({ list: [0] }),
  commands: { push: ({ list }) => list.push(1) },
});

export const plainNext = defineService({
  name: "plain",
  version: 2,
  rules: "0.7",
  previous: plain,
  initial: () => ({ sum: 0 }),
  convertsFrom: 1,
  convert: ({ list }) => ({ sum: list.length }),
  commands: {
    add(state) {
      state.sum += ++counter;
    },
  },
});

export const custom = defineService({
  name: "custom",
  rules: "0.7",
  initial: () => new Set<number>(),
  snapshot: (state) => Uint8Array.from(state),
  restore: (bytes) => new Set(bytes),
  commands: { add: (state, value: number) => state.add(value).size },
});
