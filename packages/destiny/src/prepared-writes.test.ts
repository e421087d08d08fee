// Commands go on writing while the next version's indexes and sums are built.

import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { COLLECTION_LIMITS } from "@destiny/core/service/collections/limits";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { Preparer } from "@destiny/runtime/conversions/preparer";
import { afterAll, beforeAll, expect, test } from "vitest";
import { collection, defineService } from "./index.ts";

type Row = { n: number; m: number };
type Write = [table: "a" | "b", key: string, n: number, how?: string];

const severalKeys = ({ n }: Row) => (n % 5 === 0 ? [n] : [n, n + 0.5]);
const KEYS = [
  ({ n }: Row) => n,
  ({ n }: Row) => -n,
  ({ n }: Row) => (n % 41 === 0 ? undefined : n),
  null,
  severalKeys,
];
const SUMS: (keyof Row)[][] = [["n"], ["m", "n"], ["m"], []];
const { stepEntriesMax } = COLLECTION_LIMITS;

// Small steps give a few entries a long preparation.
beforeAll(() => void Object.assign(COLLECTION_LIMITS, { stepEntriesMax: 20 }));
afterAll(() => void Object.assign(COLLECTION_LIMITS, { stepEntriesMax }));

function versionOf(version: number, [keyAt = 0, sumsAt = 0, unique = 0, converts = 0]: number[] = []) {
  const key = KEYS[keyAt];
  const sums = SUMS[sumsAt] ?? [];
  const declared = () => {
    const indexed = collection<Row>().withIndexes(
      (key ? { by: { [key === severalKeys ? "keys" : "key"]: key, unique: unique === 1 } } : {}) as {
        by: { key: (row: Row) => number; unique: boolean };
      },
    );
    return indexed.withSums(...sums);
  };
  return defineService({
    name: "meters",
    version,
    ...((converts ? { convertEach: { a: ({ n, m }: Row) => ({ n: -n, m: m + 1 }) } } : {}) as object),
    collections: { a: declared(), b: declared() },
    commands: {
      write(state, writes: Write[]) {
        for (const [table, name, n, how] of writes) {
          const row = state[table].get(name);
          if (how === "fail") throw new Error("on purpose");
          if (how === "delete") state[table].delete(name);
          else if (how === "in place" && row) row.n = n;
          else state[table].set(name, { n, m: n % 7 });
        }
      },
    },
    queries: {
      looked: ({ a, b }) =>
        [a, b].map((rows) => [
          key ? [...rows.index("by").keys()] : [],
          sums.map((field) => [rows.sum(field), key ? rows.index("by").sum(field) : 0]),
        ]),
      scanned: ({ a, b }) =>
        [a, b].map((rows) => {
          const all = [...rows.entries()];
          const listed = all.filter(([, row]) => key?.(row) !== undefined);
          const firstKeyOf = (row: Row): number => Number([key?.(row)].flat()[0]);
          listed.sort(([, one], [, other]) => firstKeyOf(one) - firstKeyOf(other));
          const totals = sums.map((field) =>
            [all, listed].map((each) => each.reduce((sum, [, row]) => sum + row[field], 0)),
          );
          return [listed.map(([name]) => name), totals];
        }),
    },
  });
}

const v1 = versionOf(1);
type Running = ReturnType<ServiceVersion["create"]>;

function restarted(service: Running, version: ServiceVersion): Running {
  const next = version.create();
  next.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, undefined, true);
  next.state.load(pagesOf(service.state).map((page) => page.slice()));
  return next;
}

const after = (version: ServiceVersion, choices: number[]) =>
  present(versionOf(Number(version.version) + 1, choices).inPlace, "a later version").after(
    version,
  ) as typeof v1;

/** A service under random commands, whose lookups are compared with a scan after each command. */
class Workload {
  version = v1;
  service = restarted(v1.create(), v1);
  #random: number;
  #count = 0;

  constructor(seed: number) {
    this.#random = seed * 7_919;
  }

  below(end: number): number {
    this.#random = (this.#random * 48_271) % 2_147_483_647;
    return this.#random % end;
  }

  #write(): Write {
    this.#count += 1;
    const key = `${["", "\uff21", "😀"][this.below(3)]}${["", "\0", 1, 2, 3, 4][this.below(6)]}`;
    const how = ["delete", "delete", "in place", "in place", "fail"][this.below(10)] ?? "set";
    return [this.below(2) ? "a" : "b", key, this.#count, how];
  }

  command(): void {
    const { service, version } = this;
    const writes = Array.from({ length: this.below(4) }, () => this.#write());
    const apply = () => service.apply(version.command("write", writes));
    if (writes.some((each) => each[3] === "fail")) expect(apply).toThrow("on purpose");
    else apply();
    if (this.below(3) === 0) service.state.background?.step();
    const read = (name: "looked" | "scanned") => decodeJson(service.query(version.query(name)));
    expect(read("looked")).toEqual(read("scanned"));
  }

  /** Upgrades to a random version, or cancels that upgrade on the way. */
  change(serial: number): void {
    const next = after(
      this.version,
      [KEYS.length, 4, 2, 2].map((end) => this.below(end)),
    );
    const line = [this.version, next];
    while (!new Preparer(this.service).step(serial, () => ({ line }))) {
      this.command();
      if (this.below(15) === 0) return this.service.state.background?.preparation?.abandon();
    }
    new Convertible(this.service, line).prepare(next.version)();
    this.version = next;
    this.service = restarted(this.service, next);
  }
}

test.for([1, 2, 3, 4])(
  "lookups equal a scan through random writes, upgrades and cancellations, seed %i",
  (seed) => {
    const workload = new Workload(seed);
    for (let at = 0; at < 40; at += 1) workload.command();
    for (let serial = 1; serial <= 10; serial += 1) {
      workload.change(serial);
      workload.command();
    }
  },
);

test.for<[string, (n: number) => string]>([
  ["rewrites the entries of another collection", (n) => `${n % 30}`],
  ["appends entries", (n) => `${n}`],
])("the switch comes although a client %s faster than a scan reads", ([, keyOf]) => {
  const service = restarted(v1.create(), v1);
  const write = (table: Write[0], from: number) =>
    service.apply(
      v1.command(
        "write",
        Array.from({ length: 30 }, (_, at): Write => [table, keyOf(from + at), from + at]),
      ),
    );
  write("b", 0);
  const line = [v1, after(v1, [1])];
  for (let step = 0; !new Preparer(service).step(1, () => ({ line })); step += 1) {
    expect(step).toBeLessThan(20);
    write("a", 1_000 + 30 * step);
  }
});
