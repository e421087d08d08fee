// Seeded commands on a table with keys of several parts, a unique index and sums, compared with a list.
import { TreeMachine } from "@destiny/testkit/state/tree-machine";
import { expect, test } from "vitest";
import { z } from "zod";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "../../kernel/rules.ts";
import { PartEntries } from "../../replica/checkpoints/forms/tree-form.ts";
import { Part } from "../../replica/state/tree/tree-parts.ts";
import { agreedRandom } from "../calling/agreed-random.ts";
import { buildService } from "../defining/define-service.ts";
import type { Service } from "../interface/service.ts";
import { decodeJson, encodeJson } from "../values/canonical-json.ts";
import { type Collections, collection } from "./collection.ts";
import { duplicateKey } from "./errors.ts";

type Key = [string, number];
const Row = z.object({ code: z.int().nullable(), amount: z.number(), note: z.string() });
type Row = z.infer<typeof Row>;
type Action = [kind: "set" | "insert" | "delete" | "add" | "pop" | "move" | "look" | "fail", Key, Row];

const collections = {
  rows: collection(Row)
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

/** Writes ahead of and behind a running iteration, and returns the keys that the iteration has met. */
function move({ rows }: State, [group, from]: Key): Key[] {
  const met: Key[] = [];
  for (const [key, row] of rows.entries({ prefix: [group], from: [group, from], limit: 5 })) {
    met.push(key as Key);
    rows.delete(key);
    rows.set([group, key[1] + (met.length % 2 === 0 ? -3 : 3)], { ...row, code: null });
  }
  return met;
}

function act(state: State, [kind, key, row]: Action): unknown {
  const { rows } = state;
  if (kind === "fail") throw new Error("as asked");
  if (kind === "look") return look(state, key);
  if (kind === "delete") return rows.delete(key);
  if (kind === "pop") return [...rows.keys({ reverse: row.code === null, limit: 3 })].map(rows.delete).length;
  if (kind === "move") return move(state, key);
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
  if (kind === "move") return moveInModel(model, key);
  if (kind !== "add") return (kind === "set" || at < 0) && setInModel(model, at, [key, row]);
  (model[at]?.[1] ?? row).amount += 1;
  return true;
}

function moveInModel(model: Model, [group, from]: Key): Key[] {
  const met: Key[] = [];
  const isAhead = ([key]: Model[0]): boolean =>
    key[0] === group && (met.length === 0 ? key[1] >= from : order(key, met.at(-1) as Key) > 0);
  for (let next = model.find(isAhead); next !== undefined && met.length < 5; next = model.find(isAhead)) {
    const [key, row] = next;
    met.push(key);
    actInModel(model, ["delete", key, row]);
    actInModel(model, ["set", [group, key[1] + (met.length % 2 === 0 ? -3 : 3)], { ...row, code: null }]);
    model.sort(([a], [b]) => order(a, b));
  }
  return met;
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

/** The service on the tree of a replica. */
class Replica {
  readonly machine: TreeMachine;
  service!: Service;
  readonly #featureLevel: number;

  constructor(cacheBytes?: number, featureLevel: number = NEWEST_FEATURE_LEVEL) {
    this.#featureLevel = featureLevel;
    this.machine = new TreeMachine(featureLevel, cacheBytes);
    this.#start();
  }

  #start(): void {
    this.service = definition.create();
    this.service.state.setFeatureLevel?.(this.#featureLevel);
    this.service.state.moveInto?.(new PartEntries(this.machine.tree, Part.Map));
  }

  checkpoint(): unknown {
    this.service.state.background?.beforeCheckpoint();
    return this.machine.checkpoint().digest;
  }

  restart(): void {
    this.machine.restart();
    this.#start();
  }

  fetchFrom({ machine }: Replica): void {
    this.machine.install(this.machine.fetch(machine));
    this.#start();
  }

  /** All nodes of the last checkpoint. */
  get disk(): string {
    return Buffer.concat([...this.machine.disk.nodes.values()]).toString("latin1");
  }
}

function call(service: Service, ...given: unknown[]): { result: unknown; units: number } {
  const invocation = { work: { units: 0 }, check: () => undefined };
  try {
    return { result: decodeJson(service.apply(encodeJson(given), invocation as never)), ...invocation.work };
  } catch (error) {
    return { result: (error as Error).message, ...invocation.work };
  }
}

function* drawCommands(seed: string): Generator<Action[]> {
  const random = agreedRandom(seed.padEnd(32), 0);
  const below = (count: number): number => Math.floor(random() * count);
  const pick = <Value>(...values: Value[]): Value => values[below(values.length)] as Value;
  const actionOf = (kind: Action[0]): Action => [
    kind,
    [
      pick("", "a", "a b", "a!", "\u{1f600}", "\uffff"),
      pick(below(99) - 20, below(99) - 20, 0.1, -1e300, 1e21),
    ],
    {
      code: pick(null, below(99), below(99)),
      amount: (below(400) - 100) / 4,
      note: `<${below(1e9)}>${"é".repeat(pick(0, 9, 90, 90, below(3_000)))}`,
    },
  ];
  for (;;) {
    const kinds = Array.from({ length: 16 }, () =>
      pick<Action[0]>("set", "set", "set", "insert", "delete", "add", "look", "move"),
    );
    yield ([pick("pop", "set"), ...kinds, below(5) === 0 ? "fail" : "look"] as const).map(actionOf);
  }
}

const notesIn = (text: string): Set<string> => new Set(text.match(/<\d{6,}>/g));

test.each(["first", "second"])(
  "replicas behave as a sorted list, whatever they cache, lose or fetch (%s seed)",
  (seed) => {
    const inMemory = definition.create();
    const [steady, restarted, away] = [new Replica(), new Replica(20_000), new Replica(20_000)];
    const lastRelease = new Replica(undefined, OLDEST_FEATURE_LEVEL);
    let model: Model = [];
    let count = 0;
    for (const actions of drawCommands(seed).take(60)) {
      const isAway = count >= 10 && count < 30;
      const outcome = call(steady.service, "run", actions);
      for (const service of [inMemory, restarted.service, ...(isAway ? [] : [away.service])])
        expect(call(service, "run", actions)).toEqual(outcome);
      const before = call(lastRelease.service, "run", actions);
      expect([before.result, before.units >= outcome.units]).toEqual([outcome.result, true]);
      const next = structuredClone(model);
      const results = actions.map((each) => actInModel(next, each));
      const fails = actions.at(-1)?.[0] === "fail";
      expect(outcome.result).toEqual(fails ? "as asked" : results);
      if (!fails) model = next;
      restarted.machine.nodes.reuseEvicted();
      count += 1;
      if (count % 10 !== 0) continue;

      inMemory.state.background?.beforeCheckpoint();
      const digest = steady.checkpoint();
      expect([restarted.checkpoint(), isAway ? digest : away.checkpoint()]).toEqual([digest, digest]);
      if (count % 20 === 0) restarted.restart();
      if (count === 30) away.fetchFrom(restarted);
      // Deleted and replaced values are in no page.
      expect(notesIn(steady.disk)).toEqual(notesIn(JSON.stringify(model)));
    }
    // The rows fill more than the small caches hold, and are binary.
    expect(steady.disk.length).toBeGreaterThan(30_000);
    expect(steady.disk.split('"note":"').length).toBeLessThan(model.length / 2);
  },
);

test("emptying a table from its front takes work in proportion to its size", () => {
  const [small = 0, large] = [200, 2_000].map((length) => {
    const { service } = new Replica();
    call(
      service,
      "run",
      Array.from({ length }, (_, at) => ["insert", ["", at], { code: at, amount: 1, note: "" }]),
    );
    const { result, units } = call(service, "drain");
    expect([result, units > length]).toEqual([null, true]);
    return units;
  });
  expect(large).toBeLessThan(11 * small);
});

test("getting a held value again counts no work, however long its key is", () => {
  const [once, often] = [1, 500].map((times) => {
    const read = ({ notes }: Collections<{ notes: ReturnType<typeof collection<object>> }>) => {
      notes.set("k".repeat(900), {});
      for (let done = 0; done < times; done += 1) notes.get("k".repeat(900));
    };
    const notes = { name: "notes", collections: { notes: collection() }, commands: { read } };
    return call(buildService(notes as never).create(), "read");
  });
  expect([often, once?.result]).toEqual([once, null]);
});

test.each(["get", "has", "count", "page"] as const)("a long key or bound of %s counts as work", (method) => {
  const read = ({ notes }: { notes: Record<typeof method, (given: unknown) => unknown> }) => {
    const long = "é".repeat(320_000);
    return notes[method](method === "get" || method === "has" ? long : { to: long });
  };
  const notes = { name: "notes", collections: { notes: collection() }, commands: { read } };
  expect(call(buildService(notes as never).create(), "read").units).toBeGreaterThan(4_800);
});
