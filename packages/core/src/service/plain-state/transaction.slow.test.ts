// biome-ignore-all lint/suspicious/noAssignInExpressions: these idioms are what is tested.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeJson, encodeJson, PlainDataError } from "../values/canonical-json.ts";
import { StateOutsideCommandError } from "../values/data-errors.ts";
import { Transaction } from "./transaction.ts";

// biome-ignore lint/suspicious/noExplicitAny: random programs have no static types.
type Free = any;

/** One statement of a random program: two of the program's variables, and two small numbers. */
type Statement = (place: Free, other: Free, a: number, b: number) => unknown;

const keyOf = (a: number): string => ["b", "a", "10", "9", "list", "z"][a % 6]!;
const textOf = (value: unknown): string => JSON.stringify(value) ?? "undefined";

const OF_OBJECTS: Statement[] = [
  (o, _, a) => o[keyOf(a)],
  (o, _, a) => Object.values(o)[a % 3],
  (o, _, a, b) => (o[keyOf(a)] = b),
  (o, _, a, b) => (o[keyOf(a)] = { z: b, a: [] }),
  (o, _, a) => (o[keyOf(a)] ??= []),
  (o, other, a) => (o[keyOf(a)] = other),
  (o, other, a) => (o[keyOf(a)] = { list: [other] }),
  (o, _, a, b) => (b === 0 ? (o[keyOf(a)] = undefined) : Object.keys(o).join()),
  (o, _, a) => delete o[keyOf(a)],
  (o, _, a, b) => {
    const exchanged = [o[keyOf(b)] ?? 0, o[keyOf(a)] ?? 0] as const;
    [o[keyOf(a)], o[keyOf(b)]] = exchanged;
    return exchanged;
  },
  (o, other) => Object.assign(o, other),
  (o, other, a) => [o[keyOf(a)] === other, keyOf(a) in o, `${o}`].join(),
  (o) => ({ ...o }),
];
const OF_LISTS: Statement[] = [
  (l, _, a) => l[a % 3],
  (l) => l.at(-1),
  (l, other) => l.push(other),
  (l, _, a) => l[l.push({ a }) - 1],
  (l) => l.pop(),
  (l) => l.shift(),
  (l, other, a) => l.unshift(other, { a }),
  (l, other, a, b) => l.splice(a - 4, (b % 4) - 1, other),
  (l, _, a, b) => l.splice(a % 3, b % 3),
  (l, _, a) => (a === 0 ? l.splice() : l.splice(a - 3)),
  (l) => l.reverse(),
  (l) =>
    l.sort((x: Free, y: Free) =>
      typeof x === "object" && typeof y === "object" ? Object.keys(x).length - Object.keys(y).length : 0,
    ),
  (l, other, a) => l.fill(other, a),
  (l, _, a, b) => l.copyWithin(a % 3, b % 3),
  (l, other, a) => (l[a % 4] = other),
  (l, _, a) => (l.length = a % 5),
  (l, _, a, b) => (b === 0 ? delete l[a % 3] : Object.keys(l).join()),
  (l, other) => l.filter((item: Free) => item !== other),
  (l, other) => l.concat(other),
  (l, other) => [l.indexOf(other), l.includes(other), l.length].join(),
];

type Program = readonly (readonly [number, number, number, number, number])[];
const small = fc.nat(9);
const program = fc.array(fc.tuple(fc.nat(999), fc.nat(99), fc.nat(99), small, small), {
  maxLength: 14,
  size: "max",
});

/** Every object that a statement returns becomes a variable. Returns all that the program observed. */
function run(state: Free, statements: Program): unknown[] {
  const variables = [state, ...Object.values(state).filter((each) => typeof each === "object")];
  return statements.map(([statement, place, other, a, b]) => {
    const target = variables[place % variables.length];
    const choices = Array.isArray(target) ? OF_LISTS : OF_OBJECTS;
    const result = choices[statement % choices.length]!(target, variables[other % variables.length], a, b);
    if (typeof result !== "object" || result === null) return result;
    variables.push(result);
    return variables.indexOf(result);
  });
}

const INITIAL = {
  a: { a: { z: 1 }, b: 2 },
  b: [[1], [2, { a: 3 }]],
  list: [{ a: 1, b: 1 }, { a: 2 }, {}, 4],
};
const copyOf = (value: unknown): Free => decodeJson(encodeJson(value));

function objectsIn(value: unknown): unknown[] {
  return typeof value === "object" && value !== null
    ? [value, ...Object.values(value).flatMap(objectsIn)]
    : [];
}

test("a command does what it does on a plain object, or changes nothing", async () => {
  const outcomes = { committed: 0, refused: 0, thrown: 0 };
  await fc.assert(
    fc.property(fc.array(fc.tuple(program, fc.nat(4)), { minLength: 1, maxLength: 4 }), (commands) => {
      const root = copyOf(INITIAL);
      for (const [statements, dice] of commands) {
        const before = copyOf(root);
        const plain = copyOf(root);
        const expected = run(plain, statements);
        let after = before;
        let outcome: keyof typeof outcomes = "thrown";
        try {
          if (dice > 0) {
            after = decodeJson(encodeJson(plain, true));
            outcome = "committed";
          }
        } catch {
          outcome = "refused";
        }
        let observed: unknown;
        const command = (): void =>
          new Transaction().change(root, (state) => {
            observed = run(state, statements);
            if (dice === 0) throw new RangeError("the command fails");
          });
        if (outcome === "committed") command();
        else expect(command).toThrow(outcome === "thrown" ? RangeError : PlainDataError);
        outcomes[outcome] += 1;
        expect(textOf(observed)).toBe(textOf(expected));
        expect(textOf(copyOf(root))).toBe(textOf(after));
        const objects = objectsIn(root);
        expect(new Set(objects).size, "no object is stored in two places").toBe(objects.length);
      }
    }),
    { numRuns: 1_500 },
  );
  for (const count of Object.values(outcomes)) expect(count).toBeGreaterThan(300);
});

test("a reference that a command kept cannot change the state", () => {
  const root = { list: [{ n: 1 }] };
  const mine = { n: 2 };
  const { list, item, shift } = new Transaction().change(root, (state: Free) => {
    state.list.push(mine);
    return { list: state.list, item: state.list[0], shift: state.list.shift };
  });
  expect(() => (mine.n = 9)).toThrow(TypeError);
  const attempts = [() => list.push(1), () => (item.n = 9), () => delete item.n, () => item.n, shift];
  for (const attempt of attempts) {
    expect(attempt).toThrow(StateOutsideCommandError);
    expect(() => new Transaction().change(root, attempt)).toThrow(StateOutsideCommandError);
  }
  expect(root).toEqual({ list: [{ n: 1 }, { n: 2 }] });
});

test("a query cannot change the state", () => {
  const root = { n: 1, list: [2, 1] };
  const attempts: ((state: Free) => unknown)[] = [
    (state) => (state.n = 2),
    (state) => delete state.n,
    (state) => state.list.sort(),
    (state) => state.list.shift(),
    (state) => (state.list.length = 0),
  ];
  for (const attempt of attempts)
    expect(() => new Transaction().read(root, attempt)).toThrow("a query does not");
  expect(root).toEqual({ n: 1, list: [2, 1] });
});

test("a key that a client chooses never reaches a prototype", () => {
  new Transaction().change({ list: [] }, (state: Free) => {
    for (const key of ["constructor", "toString", "__proto__"]) expect(state[key]).toBeUndefined();
    expect(Reflect.get(state.list, "__proto__")).toBeUndefined();
    expect(() => Reflect.set(state, "__proto__", {})).toThrow(PlainDataError);
  });
});

test("a failed command restores a long list, and a huge index fails at once", () => {
  const root = { list: Array.from({ length: 200_000 }, (_, index) => index) };
  const command = (state: Free): void => {
    state.list.splice(1);
    state.list[4_000_000_000] = 1;
  };
  expect(() => new Transaction().change(root, command)).toThrow(PlainDataError);
  expect(root.list.length === 200_000 && root.list.every((item, index) => item === index)).toBe(true);
});
