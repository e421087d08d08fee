import { expect, test } from "vitest";
import { Transaction } from "./transaction.ts";

interface State {
  list: unknown[];
  a?: { inner: { text: string; self?: unknown } } | undefined;
  b?: unknown;
}

const inner = (state: State) => state.a?.inner ?? { text: "" };
const CHANGES: Record<string, (state: State) => unknown> = {
  "a new member with escapes": (state) => Object.assign(state, { b: { é: ['"\n', 1.5, null, true] } }),
  "a deleted member": (state) => delete state.a,
  "a member set to undefined": (state) => Object.assign(state, { a: undefined }),
  "push and shift": ({ list }) => [list.push({ c: "long text" }), list.shift()],
  "pop and splice": ({ list }) => [list.pop(), list.splice(0, 1, "x", "y")],
  "a shorter length": ({ list }) => Object.assign(list, { length: 1 }),
  "a changed item in a reversed list": ({ list }) => [
    Object.assign(list[0] as object, { n: 1234 }),
    list.reverse(),
  ],
  "a filtered list": (state) => Object.assign(state, { list: state.list.filter((each) => each !== 2) }),
  "a changed object in two places": (state) =>
    Object.assign(state, { b: Object.assign(inner(state), { text: "" }) }),
  "a changed object that moves": (state) => [
    state.list.push(Object.assign(inner(state), { text: "" })),
    delete state.a,
  ],
  "a cycle in a deleted object": (state) => [Object.assign(inner(state), { self: state.a }), delete state.a],
  "a new object that grows later": (state) => (Object.assign(state, { b: [1] }).b as number[]).push(2, 3),
};

test.each(Object.entries(CHANGES))("the growth for %s equals the growth of the JSON", (_, change) => {
  const state: State = { list: [{ n: 1 }, 2, ["three"]], a: { inner: { text: "some text" } } };
  const size = (): number => new TextEncoder().encode(JSON.stringify(state)).length;
  const before = size();
  const reserved: number[] = [];
  new Transaction(undefined, (bytes) => reserved.push(bytes)).change(state, (draft) =>
    change(draft as State),
  );
  expect(reserved).toEqual([size() - before]);
});
