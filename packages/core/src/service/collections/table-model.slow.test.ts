// Seeded commands on a table with keys of several parts, a unique index and sums, compared with a list.
import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { PartEntries } from "../../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../../replica/state/tree/tree-parts.ts";
import { HotNodes } from "../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../state-tree/node-store.ts";
import { StateTree } from "../../state-tree/state-tree.ts";
import { agreedRandom } from "../calling/agreed-random.ts";
import { buildService } from "../defining/define-service.ts";
import type { Service } from "../interface/service.ts";
import { decodeJson, encodeJson } from "../values/canonical-json.ts";
import { type Collections, collection } from "./collection.ts";
import { duplicateKey } from "./errors.ts";

type Key = [string, number];
type Row = { code: number | null; amount: number };
type Action = [kind: "set" | "insert" | "delete" | "add" | "pop" | "look" | "fail", Key, Row];

const collections = {
  rows: collection<Row>()
    .withKey(["string", "number"])
    .withIndexes({ byCode: { key: ({ code }, [group]) => [group, code], unique: true } })
    .withSums("amount"),
};
type State = Collections<typeof collections>;

function look({ rows }: State, key: Key): unknown {
  const prefix = [key[0]] as const;
  const index = rows.index("byCode");
  return [
    [rows.size, rows.count({ from: key }), rows.sum("amount", { prefix, to: key }), rows.sum("amount")],
    [index.count({ equals: [key[0], null] }), index.sum("amount", { prefix, from: [key[0], 40] })],
    [...rows.keys({ after: key, limit: 9 })],
    rows.page({ prefix, reverse: true, limit: 7 }).entries,
  ];
}

function act(state: State, [kind, key, row]: Action): unknown {
  const { rows } = state;
  if (kind === "fail") throw new Error("as asked");
  if (kind === "look") return look(state, key);
  if (kind === "delete") return rows.delete(key);
  if (kind === "pop") return [...rows.keys({ reverse: row.code === null, limit: 3 })].map(rows.delete).length;
  try {
    if (kind === "add") (rows.get(key) ?? row).amount += 1;
    else rows[kind](key, row);
    return true;
  } catch (error) {
    return duplicateKey.is(error) ? false : String(error);
  }
}

type Model = [Key, Row][];
const order = (a: Key, b: Key): number => (a[0] === b[0] ? a[1] - b[1] : a[0] < b[0] ? -1 : 1);
const sum = (rows: Model): number => rows.reduce((sum, [, { amount }]) => sum + amount, 0);

function lookInModel(model: Model, key: Key): unknown {
  const group = model.filter(([each]) => each[0] === key[0]);
  const from = model.filter(([each]) => order(each, key) >= 0).map(([each]) => each);
  return [
    [model.length, from.length, sum(group.filter(([each]) => each[1] < key[1])), sum(model)],
    [
      group.filter(([, { code }]) => code === null).length,
      sum(group.filter(([, row]) => (row.code ?? 0) >= 40)),
    ],
    from.filter((each) => order(each, key) > 0).slice(0, 9),
    group.reverse().slice(0, 7),
  ];
}

function actInModel(model: Model, [kind, key, row]: Action): unknown {
  model.sort(([a], [b]) => order(a, b));
  const at = model.findIndex(([each]) => order(each, key) === 0);
  if (kind === "look" || kind === "fail") return lookInModel(model, key);
  if (kind === "delete") return at >= 0 && model.splice(at, 1).length > 0;
  if (kind === "pop") return model.splice(row.code === null ? -3 : 0, 3).length;
  if (kind !== "add") return (kind === "set" || at < 0) && setInModel(model, at, [key, row]);
  (model[at]?.[1] ?? row).amount += 1;
  return true;
}

function setInModel(model: Model, at: number, [key, row]: Model[0]): boolean {
  const isTaken = model.some(
    ([each, { code }], other) => other !== at && each[0] === key[0] && code === row.code,
  );
  if (isTaken && row.code !== null) return false;
  model[at < 0 ? model.length : at] = [key, row];
  return true;
}

function drain({ rows }: State): void {
  while (rows.size > 0) for (const key of rows.keys({ limit: 1 })) rows.delete(key);
}

const definition = buildService({
  name: "tables",
  collections,
  commands: { run: (state: State, actions: Action[]) => actions.map((each) => act(state, each)), drain },
} as never);

/** The service in memory, as in `testService`, and on a tree, as in a replica. */
function services(): [Service, Service] {
  const onTree = definition.create();
  const tree = new StateTree(new HotNodes((bytes) => hash("sha256", bytes, "binary"), new MemoryNodes()));
  onTree.state.moveInto?.(new PartEntries(tree, Part.Map));
  return [definition.create(), onTree];
}

function call(service: Service, ...given: unknown[]): { result: unknown; units: number } {
  const invocation = { work: { units: 0 }, check: () => undefined };
  try {
    return { result: decodeJson(service.apply(encodeJson(given), invocation as never)), ...invocation.work };
  } catch (error) {
    return { result: (error as Error).message, ...invocation.work };
  }
}

test("a table behaves as a sorted list, also within a command, and counts the same work in memory and on a tree", () => {
  const random = agreedRandom("tables".padEnd(32), 0);
  const below = (count: number): number => Math.floor(random() * count);
  const pick = <Value>(...values: Value[]): Value => values[below(values.length)] as Value;
  const actionOf = (kind: Action[0]): Action => [
    kind,
    [
      pick("", "a", "a b", "a!", "\u{1f600}", "\uffff"),
      pick(below(99) - 20, below(99) - 20, 0.1, -1e300, 1e21),
    ],
    { code: pick(null, below(99), below(99)), amount: (below(400) - 100) / 4 },
  ];
  const [inMemory, onTree] = services();
  let model: Model = [];
  for (let count = 0; count < 150; count += 1) {
    const kinds = Array.from({ length: 24 }, () =>
      pick<Action[0]>("set", "set", "insert", "delete", "add", "look"),
    );
    const fails = below(5) === 0;
    const actions = (["pop", ...kinds, fails ? "fail" : "look"] as const).map(actionOf);
    const outcome = call(onTree, "run", actions);
    expect(call(inMemory, "run", actions)).toEqual(outcome);
    const next = structuredClone(model);
    const results = actions.map((each) => actInModel(next, each));
    expect(outcome.result).toEqual(fails ? "as asked" : results);
    if (!fails) model = next;
  }
  expect(model.length).toBeGreaterThan(150);
});

test("emptying a table from its front takes work in proportion to its size", () => {
  const [small = 0, large] = [200, 2_000].map((length) => {
    const [, service] = services();
    call(
      service,
      "run",
      Array.from({ length }, (_, at) => ["insert", ["", at], { code: at, amount: 1 }]),
    );
    const { result, units } = call(service, "drain");
    expect([result, units > length]).toEqual([null, true]);
    return units;
  });
  expect(large).toBeLessThan(11 * small);
});

test.each(["get", "has", "count", "page"] as const)("a long key or bound of %s counts as work", (method) => {
  const read = ({ notes }: { notes: Record<typeof method, (given: unknown) => unknown> }) => {
    const long = "é".repeat(320_000);
    return notes[method](method === "get" || method === "has" ? long : { to: long });
  };
  const notes = { name: "notes", collections: { notes: collection() }, commands: { read } };
  expect(call(buildService(notes as never).create(), "read").units).toBeGreaterThan(5_000);
});
