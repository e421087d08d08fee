// What a replica does around collections: quotas, upgrades and live queries.

import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Parameters } from "@destiny/core/parameters";
import { Dependencies } from "@destiny/core/replica/reads/live/dependencies";
import { type Collections, collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { Convertible } from "@destiny/core/service/versions/convertible";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { expect, test } from "vitest";
import { keyOf, request, Stage } from "../time/stage.ts";

/** Null deletes the entry. */
type Write = [key: string, amount: number | null];

const plain = collection<{ amount: number }>().withIndexes({ parity: ({ amount }) => amount % 2 });
const summed = plain.withSums("amount");
type State = Collections<{ rows: typeof summed }>;

const QUERIES = {
  first: ({ rows }: State) => rows.get("0000") ?? null,
  last: ({ rows }: State) => rows.get("last") ?? null,
  range: ({ rows }: State) => [...rows.keys({ from: "0998", limit: 4 })],
  reverse: ({ rows }: State) => [...rows.entries({ reverse: true, limit: 2 })],
  index: ({ rows }: State) => [...rows.index("parity").keys({ equals: 1, limit: 2 })],
  size: ({ rows }: State) => rows.size,
  count: ({ rows }: State) => rows.count({ prefix: "09" }),
  sum: ({ rows }: State) => rows.sum("amount"),
  oddSum: ({ rows }: State) => rows.index("parity").sum("amount", { equals: 1 }),
};

function write({ rows }: State, writes: Write[]): void {
  for (const [key, amount] of writes) {
    if (amount === null) rows.delete(key);
    else rows.set(key, { amount });
  }
}

const define = (collections: object, more?: object) =>
  defineService({
    name: "rows",
    collections,
    commands: { write },
    queries: QUERIES,
    ...more,
  } as never);
const FIRST = define({ rows: plain });
const NEXT = { version: "2", previous: FIRST, fromPrevious: "unchanged" };
const SECOND = define({ rows: plain }, NEXT);
const SUMMED = define({ rows: summed }, NEXT);

const filling = (length: number): Write[] =>
  Array.from({ length }, (_, at) => [`${at}`.padStart(4, "0"), at]);
const ROWS = filling(1_010);

/** One replica's execution of the service, through restarts and an upgrade. */
class Execution {
  stage!: Stage;
  service!: Service;
  readonly #parameters: Partial<Parameters>;
  #timestamp = 0;

  constructor(version: typeof FIRST, parameters: Partial<Parameters> = {}) {
    this.#parameters = parameters;
    this.restart(version);
  }

  restart(version: typeof FIRST): void {
    this.service = version.create();
    this.service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
    this.stage = new Stage(this.#parameters, { service: this.service, after: this.stage });
  }

  upgrade(version: typeof FIRST): void {
    new Convertible(this.service, [FIRST, version]).prepare("2")();
    this.restart(version);
  }

  /** Yields before each background step, and after the last. */
  *steps(): Generator<number> {
    let step = 0;
    for (; this.service.state.background?.isPending(); this.stage.agree(++step)) yield step;
    yield step;
  }

  write(writes: Write[], client = "ann"): string {
    return this.#call(OperationKind.Command, ["write", writes], client);
  }

  read(query: string): string {
    return this.#call(OperationKind.Query, [query], "reader");
  }

  get quota() {
    return present(this.stage.state.quota?.status, "a quota");
  }

  #call(kind: OperationKind, call: Json, client: string): string {
    const operation = encodeOperation(kind, encodeJson(call));
    const [results] = this.stage.execute(request(client, ++this.#timestamp, [operation]));
    const outcome = decodeOutcome(present(results?.[0], "a result"));
    return outcome.ok ? decodeUtf8(outcome.result) : `${outcome.text}`;
  }
}

const readAll = (replica: Execution): string[] => Object.keys(QUERIES).map((query) => replica.read(query));
const shareOfAnn = (bytes: number) => ({ shares: { [toHex(keyOf("ann"))]: bytes } });

test.each([
  ["quota", { quotaBytes: 20_000 }],
  ["share", shareOfAnn(20_000)],
])(
  "a command beyond the %s leaves no entry, row or amount, and restarts change no digest",
  (limit, parameters) => {
    const roots = [false, true].map((restarts) => {
      const replica = new Execution(SUMMED, parameters);
      // The first refusal also takes the catalog back.
      for (const stored of [filling(200), filling(210)]) {
        const before = [readAll(replica), replica.quota.bytes, replica.quota.shares[0]?.bytes];
        expect(replica.write([...ROWS, ["0000", 7], ["0001", null]])).toContain(`exceed its ${limit}`);
        // A restart takes a checkpoint, which writes to the tree.
        if (restarts) replica.restart(SUMMED);
        else replica.stage.checkpoint();
        expect([readAll(replica), replica.quota.bytes, replica.quota.shares[0]?.bytes]).toEqual(before);
        expect(replica.write(stored)).toBe("null");
      }
      return replica.stage.checkpoint().root;
    });
    expect(roots[0]).toBe(roots[1]);
  },
);

test("entries keep their owner through an upgrade, and a refused command is undone", () => {
  const replica = new Execution(FIRST, shareOfAnn(1_000));
  const keys = ["!", "!📦", "한", "é", "📦"];
  const writeOwn = (amount: number | null, client?: string) =>
    replica.write(
      keys.map((key) => [key, amount]),
      client,
    );
  replica.write(ROWS, "bob");
  writeOwn(1);
  const usage = () => replica.quota.shares[0]?.bytes;
  const owned = usage();
  expect(owned).toBeGreaterThan(100);
  replica.upgrade(SECOND);
  for (const _ of replica.steps()) {
    expect(usage()).toBe(owned);
    const before = readAll(replica);
    expect(replica.write(ROWS.slice(980), "bob")).toBe("null");
    expect(
      replica.write([...ROWS.slice(980).map(([key]): Write => [`${key}+`, 1]), ["0000", null], ["📦", null]]),
    ).toContain("exceed its share");
    expect(readAll(replica)).toEqual(before);
  }
  expect([writeOwn(11), usage()]).toEqual(["null", Number(owned) + keys.length]);
  expect([writeOwn(null, "bob"), usage()]).toEqual(["null", 0]);
});

test("sums that come with an upgrade count each entry once, whenever it is written", () => {
  const replica = new Execution(FIRST);
  const model = new Map(ROWS);
  replica.write(ROWS);
  replica.upgrade(SUMMED);
  expect(replica.read("sum")).toContain("is being built");
  for (const step of replica.steps()) {
    const writes: Write[] = [
      [`000${step}`, step + 2],
      [`100${step}`, step + 5],
      [`050${step}`, null],
      [`new ${step}`, 3],
    ];
    expect(replica.write(writes)).toBe("null");
    for (const [key, amount] of writes) model.set(key, amount);
    if (step % 2 === 1) replica.restart(SUMMED);
  }
  const sumOf = (amounts: number[]): string => `${amounts.reduce((sum, each) => sum + each)}`;
  const amounts = [...model.values()].map(Number);
  expect([replica.read("sum"), replica.read("oddSum")]).toEqual(
    [amounts, amounts.filter((each) => each % 2)].map(sumOf),
  );
});

/** Returns a function that fails if a query has changed unnoticed, and gives the queries that had to run again. */
function subscribe(replica: Execution): () => string[] {
  const readers = Object.keys(QUERIES).map((query) => ({ caller: "", query, shown: "" }));
  const outdated = new Set(readers);
  const dependencies = new Dependencies<(typeof readers)[0]>(true, (reader) => outdated.add(reader));
  replica.service.state.observe?.(dependencies);
  return () => {
    const again = [...outdated];
    outdated.clear();
    for (const reader of again)
      reader.shown = dependencies.record(reader, () => replica.read(reader.query)).result;
    expect(readers.map(({ shown }) => shown)).toEqual(readAll(replica));
    return again.map(({ query }) => query).sort();
  };
}

test("live queries notice every change before, during and after the steps of an upgrade", () => {
  const replica = new Execution(FIRST);
  replica.write(ROWS);
  let update = subscribe(replica);
  const change = (): void => {
    update();
    for (const key of ["last", "0000", "0999", "1000"])
      for (const amount of [1, 3, null]) {
        replica.write([[key, amount]]);
        update();
      }
  };
  change();
  replica.upgrade(SUMMED);
  update = subscribe(replica);
  for (const _ of replica.steps()) change();
  replica.write([["0500", null]]);
  expect(update()).toEqual(["size", "sum"]);
});

/** The digest after one command. */
function rootAfterWrites(version: typeof FIRST): string {
  const replica = new Execution(version);
  expect(replica.write(ROWS)).toBe("null");
  return toHex(replica.stage.checkpoint().root);
}

test("an edit that reorders a command's writes changes no digest", () => {
  const commands = { write: (state: State, writes: Write[]) => write(state, writes.toReversed()) };
  expect(rootAfterWrites(define({ rows: plain }, { ...NEXT, commands }))).toBe(rootAfterWrites(SECOND));
});

test("a declared collection changes no digest before its first write, which records the type of its keys", () => {
  const added = collection().withKey("number");
  expect(rootAfterWrites(define({ added, rows: plain }, NEXT))).toBe(rootAfterWrites(SECOND));

  const replica = new Execution(define({ rows: collection() }));
  replica.write(filling(1));
  expect(() => {
    replica.restart(define({ rows: added }));
    replica.service.state.background?.checkProgram();
  }).toThrow("keep the type of the keys");
});
