// What a mirror writes into each database, for states that the test makes up.
import { createHash, randomUUID } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EventLog } from "@destiny/core/replica/state/events/event-log";
import { conversionFailed } from "@destiny/core/service/collections/errors";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ReplayedCall, ReplayedEpoch } from "@destiny/operator/history/replay-observer";
import { Changes } from "@destiny/operator/mirror/changes";
import { MirrorWriter } from "@destiny/operator/mirror/mirror-writer";
import { MirroredState } from "@destiny/operator/mirror/mirrored-state";
import { quote } from "@destiny/operator/mirror/sql-names";
import { targetOf } from "@destiny/operator/mirror/target";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { PostgresCluster } from "../../lab/benchmarks/applications/postgres-cluster.ts";
import { startPostgresProxy } from "../support/postgres-proxy.ts";

type Collections = Record<string, { schema?: z.ZodType; keyType?: unknown; entries: [unknown, unknown][] }>;

const folder = mkdtempSync(join(tmpdir(), "destiny-mirror-"));
let postgres: PostgresCluster;
beforeAll(async () => {
  postgres = await PostgresCluster.start([]);
}, 120_000);
afterAll(() => {
  postgres?.stop();
  rmSync(folder, { recursive: true });
});

/** Reading an entry whose value is an error throws that error. */
class Entries extends Map<unknown, unknown> {
  override get(key: unknown): unknown {
    const value = super.get(key);
    if (value instanceof Error) throw value;
    return value;
  }
}

function stateOf(collections: Collections, version = "1"): MirroredState {
  const views = Object.entries(collections).map(
    ([name, { entries, ...declared }]) => [name, { ...declared, collection: new Entries(entries) }] as const,
  );
  const view = () => ({ form: "collections", collections: new Map(views) });
  return new MirroredState({
    genesis: { service: { name: "s", version }, admission: {} },
    view,
  } as unknown as ReplayedEpoch);
}

function callOf(slot: number, collection: string, key: unknown): ReplayedCall {
  const occasion = { caller: "c".repeat(32), user: { organisation: "acme", user: "ada" } };
  const operation = Buffer.from('.["edit","\\u0000"]');
  return {
    slot,
    time: 1,
    occasion,
    operation,
    written: [{ collection, key }],
    events: [],
  } as unknown as ReplayedCall;
}

async function newDatabase(kind: string) {
  const name = `s${randomUUID().slice(0, 8)}`;
  if (kind === "PostgreSQL") await postgres.sql(`create schema ${name}`);
  const place = kind === "SQLite" ? join(folder, name) : `${postgres.url}?options=-csearch_path%3D${name}`;
  return { name, ...databaseAt(place) };
}

function databaseAt(place: string) {
  const target = targetOf(place);
  const { signal } = new AbortController();
  const open = (cluster = "a", more = {}) =>
    MirrorWriter.open({
      target,
      cluster,
      keepsHistory: true,
      waits: false,
      signal,
      log: () => undefined,
      ...more,
    });
  return {
    open,
    async write(state: MirroredState, [after, slot] = [0, 1], ...calls: ReplayedCall[]) {
      const writer = await open("a", { acceptsGaps: true });
      const changes = new Changes(after, true);
      for (const call of calls) changes.add(call, state);
      await writer.write({ slot, state, changes, events: new EventLog({}) }).finally(() => writer.close());
    },
    /** Gives numbers and JSON as texts, as the two drivers differ. */
    async sql(text: string) {
      const database = await target.connect();
      const rows = await database.select(text).finally(() => database.close());
      return rows.map((row) =>
        Object.values(row).map((cell) =>
          cell === null || typeof cell === "string" ? cell : JSON.stringify(cell),
        ),
      );
    },
  };
}

describe.each(["SQLite", "PostgreSQL"])("%s", { timeout: 60_000 }, (kind) => {
  test("skipped slots stop a mirror that would lack events or calls, unless it accepts gaps", async () => {
    const { open, sql } = await newDatabase(kind);
    const events = new EventLog({ eventsKept: 2 });
    events.open(new StateTree(new HotNodes(digestOf, new MemoryNodes())));
    const skipTo = async (slot: number, emitted: number, options = {}) => {
      for (let count = 0; count < emitted; count += 1)
        events.append({ type: "paid", key: new Uint8Array(), data: Buffer.from("1") });
      const writer = await open("a", { keepsHistory: false, ...options });
      const changes = new Changes(slot, writer.keepsHistory);
      await writer.write({ slot, state: stateOf({}), changes, events }).finally(() => writer.close());
    };
    events.renumberAfter(100);
    await skipTo(1, 2);
    await skipTo(2, 2);
    await expect(skipTo(3, 3)).rejects.toThrow(/events 105 to 105.*--accept-gaps/);
    expect(await sql("select slot from destiny_mirror")).toEqual([["2"]]);
    await skipTo(3, 0, { acceptsGaps: true });
    expect(await sql("select count(*) from destiny_events")).toEqual([["6"]]);
    await expect(skipTo(9, 0, { keepsHistory: true })).rejects.toThrow("the calls of the slots 4 to 9");
  });

  test("schemas give typed columns, and what does not fit is kept in _rest", async () => {
    const { write, sql } = await newDatabase(kind);
    const schema = z.object({
      count: z.int().meta({ id: kind }),
      price: z.number().nullable(),
      paid: z.boolean(),
      day: z.iso.date(),
      at: z.iso.datetime({ offset: true }),
      digits: z.string().optional(),
      nested: z.object({ a: z.array(z.int()) }),
    });
    const digits = "0012345678901234567890";
    const fit = {
      count: 2 ** 53 - 1,
      price: 0.1 + 0.2,
      paid: true,
      day: "2024-02-29",
      at: "2024-02-29T10:00:00+02:00",
      digits,
      nested: { a: [1] },
    };
    const unfit = { count: 1e300, day: "0000-01-01", at: "2024-01-01T00:00:00+23:00", paid: "no", more: 1 };
    const key = ["a", 1.5, true];
    const typed = { schema, keyType: ["string", "number", "boolean"] };
    const others: Collections = {
      free: { entries: [["k", [1, null]]] },
      sums: { schema: z.int(), keyType: "number", entries: [[7, 8]] },
    };
    await write(
      stateOf({
        t: {
          ...typed,
          entries: [
            [key, fit],
            [["a", 2, false], unfit],
          ],
        },
        ...others,
      }),
    );

    const isAtEight =
      kind === "SQLite"
        ? "datetime(at) = '2024-02-29 08:00:00'"
        : "at = '2024-02-29 08:00Z' and day + 1 = '2024-03-01'";
    expect(
      await sql(
        `select _key2, count, price, digits, nested, _rest from t where paid and _key3 and ${isAtEight}`,
      ),
    ).toEqual([["1.5", "9007199254740991", "0.30000000000000004", digits, '{"a":[1]}', null]]);
    expect(JSON.parse(String(await sql("select _rest from t where count is null and day is null")))).toEqual(
      unfit,
    );
    expect(await sql("select * from free")).toEqual([["k", "[1,null]"]]);
    expect(await sql("select _key + value from sums")).toEqual([["15"]]);
    await write(stateOf({ t: { ...typed, entries: [] }, ...others }), [1, 2], callOf(2, "t", key));
    expect(await sql("select _key2 from t")).toEqual([["2"]]);
  });

  test("times of different zones are in order, also in a table of version 0.7.0", async () => {
    const { write, sql } = await newDatabase(kind);
    const times = {
      a: "2026-03-01T00:30:00.5+02:00",
      b: "2026-02-28T23:00:00Z",
      c: "9999-12-31T23:00:00-05:00",
    };
    const state = stateOf({
      t: { schema: z.iso.datetime({ offset: true }), entries: Object.entries(times) },
    });
    await write(state);
    await sql(`update t set value = '${times.a}' where _key = 'a'`);
    await sql(`update destiny_tables set definition = replace(definition, ',"isUtc":true', '')`);
    await write(state, [1, 1]);
    expect(String(await sql("select _key from t order by value"))).toBe("a,b,c");
    expect(String(await sql("select _key from t where value = '2026-02-28T22:30:00.5Z'"))).toBe("a");
  });

  test("users' texts stay text, and different keys stay different", async () => {
    const { write, sql } = await newDatabase(kind);
    const longest = String.fromCharCode(
      ...createHash("shake256", { outputLength: 1_024 })
        .digest()
        .map((byte) => byte % 8),
    );
    const texts = [
      "'); drop table t; --",
      "\0",
      "\x010",
      "\\u0000",
      "\\\0",
      "",
      "007",
      "null",
      'a"😀',
      "A",
      "a",
      longest,
    ];
    const schema = z.object({ text: z.string(), list: z.array(z.string()) });
    await write(stateOf({ t: { schema, entries: texts.map((text) => [text, { text, list: [text] }]) } }));
    const keys = (await sql("select _key from t where text = _key and list ->> 0 = _key")).flat();
    expect(keys.map((key) => key?.replaceAll("\x010", "\0").replaceAll("\x011", "\x01")).sort()).toEqual(
      texts.sort(),
    );
  });

  test("every name gets a table and a column of its own", async () => {
    const { write, sql } = await newDatabase(kind);
    const kept = ["order", 'a"; drop --?$1', "ä b", "Mixed", "given", "order_pkey"];
    const names = [
      ...kept,
      "Order",
      "ORDER",
      "a\0",
      "",
      `${"ü".repeat(32)}1`,
      `${"ü".repeat(32)}2`,
      "destiny_mirror",
      "sqlite_x",
      "pg_class",
      "xmin",
      "_key",
      "_REST",
      "excluded",
    ];
    const byName = <Value>(of: (at: number) => Value) =>
      Object.fromEntries(names.map((name, at) => [name, of(at)]));
    const state = stateOf(
      byName((at) => ({ schema: z.object(byName(() => z.int())), entries: [[`${at}`, byName(Number)]] })),
    );
    await write(state);
    const tables = Array.from(state.tables.values(), ({ name }) => name);
    expect(tables.slice(0, kept.length)).toEqual(kept);
    for (const [at, table] of tables.entries())
      expect(await sql(`select * from ${quote(table)}`)).toEqual([[`${at}`, ...Object.keys(names), null]]);
  });

  test("the history has each value once, through a repeated write, a conversion and a gap; views stay", async () => {
    const { write, sql } = await newDatabase(kind);
    const stateWith = (member: string, values: Record<string, number>) =>
      stateOf(
        {
          t: {
            schema: z.object({ [member]: z.int() }),
            entries: Object.entries(values).map(([key, value]) => [key, { [member]: value }]),
          },
        },
        member,
      );
    await write(stateWith("euros", { a: 1, b: 1 }));
    await sql("create view mine as select _key from t");
    for (const _ of ["the commit's answer is lost", "again"])
      await write(stateWith("euros", { a: 2, b: 1 }), [1, 2], callOf(2, "t", "a"));
    await write(stateWith("cents", { a: 200 }), [2, 3]);
    await write(stateWith("cents", { a: 200, c: 5 }), [9, 9]);
    await write(stateWith("euros", { a: 1 }), [0, 1]);

    expect(await sql("select _key, cents from t natural join mine order by 1")).toEqual([
      ["a", "200"],
      ["c", "5"],
    ]);
    expect(await sql("select * from destiny_gaps")).toEqual([["4", "9"]]);
    const history = await sql(
      "select slot, cast(key as text), value, user_name, command from destiny_history natural join destiny_calls order by 1, 2",
    );
    expect(history.map((row) => row.join(" ").trim())).toEqual([
      ...['1 "a" {"euros":1}', '1 "b" {"euros":1}', '2 "a" {"euros":2} ada edit'],
      ...['3 "a" {"cents":200}', '3 "b"', '9 "c" {"cents":5}'],
    ]);
  });

  test("a dropped table is made again, and a table of somebody else is left alone", async () => {
    const { write, sql } = await newDatabase(kind);
    const state = stateOf({ t: { entries: [["k", 1]] } });
    for (const slot of [1, 2]) {
      await sql("create table t as select 'mine' as _key, 2 as value");
      await expect(write(state, [slot - 1, slot])).rejects.toThrow('"t" exists and is not among the tables');
      expect(await sql("select * from t")).toEqual([["mine", "2"]]);
      await sql("drop table t");
      await write(state, [slot - 1, slot]);
      expect(await sql("select * from t")).toEqual([["k", "1"]]);
      await sql("drop table t");
    }
  });

  test("a second mirror and another cluster are refused", async () => {
    const { write, open } = await newDatabase(kind);
    await write(stateOf({}));
    await expect(open("b")).rejects.toThrow("it mirrors the cluster a, and this is b");
    const first = await open();
    onTestFinished(() => first.close());
    await expect(open()).rejects.toThrow("another mirror writes to this database");
  });
});

describe.each(["SQLite", "PostgreSQL"])("what an analyst has made in %s", { timeout: 60_000 }, (kind) => {
  const versionWith = (type: z.ZodType, values: object, member = "the sum") => {
    const entries = Object.entries(values).map(([key, value]): [string, unknown] => [
      key,
      value instanceof Error ? value : { [member]: value },
    ]);
    return stateOf({ t: { schema: z.object({ [member]: type }), entries } }, randomUUID());
  };
  async function annotated() {
    const database = await newDatabase(kind);
    await database.write(versionWith(z.int(), { a: 1, b: 2, c: 3 }));
    for (const statement of [
      "create table remarks (who text references t (_key) on delete cascade)",
      "insert into remarks values ('a'), ('b')",
      'create index by_sum on t ("the sum")',
      "alter table t add column mine text",
      "update t set mine = 'kept'",
    ])
      await database.sql(statement);
    return database;
  }

  test("stays through a new version, which writes only the rows that differ", async () => {
    const { write, sql } = await annotated();
    await sql("create table seen (what text)");
    for (const [event, row] of Object.entries({ insert: "new", update: "new", delete: "old" })) {
      const name = `on_${event}`;
      const body = `begin insert into seen values ('${event} ' || ${row}._key);`;
      if (kind !== "SQLite")
        await sql(
          `create function ${name}() returns trigger language plpgsql as $$${body} return ${row}; end$$`,
        );
      await sql(
        `create trigger ${name} before ${event} on t for each row ${kind === "SQLite" ? `${body} end` : `execute function ${name}()`}`,
      );
    }
    await write(versionWith(z.number(), { a: 1, b: 2.5, d: 4 }), [1, 2]);
    expect(String(await sql("select * from seen order by 1"))).toBe("delete c,insert d,update b");
    expect(
      String(await sql('select who, "the sum", mine from t join remarks on who = _key order by 1')),
    ).toBe("a,1,kept,b,2.5,kept");
  });

  test("stays through other types and a failed conversion", async () => {
    const { write, sql } = await annotated();
    await sql("create view everything as select * from t");
    const failure = conversionFailed({ collection: "t" });
    for (const [type, a, shown] of [
      [z.string(), "007", "007"],
      [z.int(), 7, "7"],
      [z.int(), failure, null],
      [z.array(z.int()), [7], "[7]"],
    ] as const) {
      await write(versionWith(type, { a }), [1, 1]);
      expect(await sql('select "the sum", mine from everything join remarks on who = _key')).toEqual([
        [shown, "kept"],
      ]);
      expect(await sql("select 1 from destiny_unreadable")).toHaveLength(a === failure ? 1 : 0);
      if (kind === "SQLite") expect(await sql("pragma integrity_check")).toEqual([["ok"]]);
    }
    await sql("drop index by_sum");
  });

  test("keeps its values if it refers to a column that gets another type", async () => {
    const { write, sql } = await annotated();
    await sql('create unique index one_sum on t ("the sum")');
    await sql('create table linked (sum bigint references t ("the sum") on update cascade)');
    await sql("insert into linked values (1)");
    for (const type of [z.number(), z.int()]) {
      await write(versionWith(type, { a: 1 }), [1, 1]);
      expect(await sql("select * from linked")).toEqual([["1"]]);
    }
  });

  test.runIf(kind === "PostgreSQL")("keeps its rows if it inherits from a table of the mirror", async () => {
    const { write, sql } = await annotated();
    await sql("create table archive () inherits (t)");
    await sql("insert into archive values ('a', 7), ('d', 8), ('old', 9)");
    await write(versionWith(z.int(), { a: 1, d: 4 }), [1, 2]);
    expect(String(await sql('select "the sum" from t order by 1'))).toBe("1,4,7,8,9");
  });

  test.runIf(kind === "PostgreSQL")(
    "keeps the owner, rights and options of views on a retyped column",
    async () => {
      const { name, write, sql } = await annotated();
      await postgres.sql(`set search_path = ${name}; create role analyst; create role reader; grant select on t to analyst;
      create view "Big" with (security_barrier) as select * from t where "the sum" > 1 with check option;
      create view total as select sum("the sum") from "Big"; alter view "Big" owner to analyst;
      grant select (_key) on "Big" to reader; grant select on total to reader with grant option;
      comment on view total is 'it''s all'; comment on column total.sum is 'euros';
      alter view "Big" alter mine set default 'x'; create rule never as on delete to total do instead nothing;
      alter default privileges in schema ${name} grant select on tables to public`);
      const dump = async () =>
        (await postgres.run(`pg_dump -s -t ${name}.total -t ${name}."Big"`)).replaceAll(
          /^\\.*|WHERE.*/gm,
          "",
        );
      const before = await dump();
      await write(versionWith(z.number(), { a: 1, b: 2.5 }), [1, 2]);
      expect(await dump()).toBe(before);
      await expect(write(versionWith(z.string(), {}), [2, 3])).rejects.toThrow(
        'the view "Big" cannot be created',
      );
      expect(await sql("select * from total")).toEqual([["2.5"]]);
    },
  );

  test.runIf(kind === "PostgreSQL")(
    "can be read while a new version waits for a report, and writes rows",
    async () => {
      const { name, write, sql } = await newDatabase(kind);
      await write(versionWith(z.int(), { a: 1 }));
      const next = versionWith(z.int(), { a: 100 }, "cents");
      const report = await targetOf(postgres.url).connect();
      onTestFinished(() => report.close());
      await report.run(`begin; select * from ${name}.t`);
      await expect(write(next, [1, 2])).rejects.toThrow(
        /the table t, which an open transaction of .* \d+ uses/,
      );
      await report.run("commit");
      await sql(`create function demand_readable() returns trigger language plpgsql as $$begin
      assert not exists (select from pg_locks where relation = tg_relid and mode = 'AccessExclusiveLock');
      return new; end$$`);
      await sql("create trigger readable before update on t for each row execute function demand_readable()");
      await write(next, [1, 2]);
      expect(await sql("select * from t")).toEqual([["a", null, "100"]]);
    },
  );

  test("is named if it prevents a change", async () => {
    const { write, sql } = await annotated();
    const rekeyed = stateOf({ t: { keyType: "number", entries: [] } });
    await expect(write(versionWith(z.int(), {}, "other"))).rejects.toThrow(/cannot drop the column.*by_sum/);
    for (const state of [stateOf({}), rekeyed])
      await expect(write(state)).rejects.toThrow(/(?=.*by_sum)(?=.*remarks).*column mine/);
    expect(await sql("select * from remarks")).toHaveLength(2);
    await sql("create table holds (who text references t (_key))");
    await sql("insert into holds values ('a')");
    await expect(write(versionWith(z.int(), {}))).rejects.toThrow("foreign key");
    for (const each of [
      "drop table holds",
      "drop table remarks",
      "drop index by_sum",
      "alter table t drop mine",
    ])
      await sql(each);
    if (kind === "PostgreSQL") {
      await sql("grant select on t to public");
      await expect(write(rekeyed)).rejects.toThrow("the grant to public");
    }
    await write(stateOf({}));
    expect(await sql("select 1 from destiny_tables where name = 't'")).toEqual([]);
  });
});

test("the manual's rights suffice for an analyst's view, and a missing one is named", async () => {
  const manual = readFileSync(new URL("../../docs/reference/data-details.md", import.meta.url), "utf8");
  const [rights = ""] = /create user mirror[^`]*/.exec(manual) ?? [];
  await postgres.sql("create role ada; create schema authorization ada");
  await postgres.sql(rights.replaceAll("analyst", "ada").replace("company", "postgres").replace("…", "x"));
  const { write } = databaseAt(`${postgres.url}?user=mirror&password=x`);
  const stateWith = (schema: z.ZodType, value: number) => stateOf({ t: { schema, entries: [["a", value]] } });
  await write(stateWith(z.int(), 1));
  await postgres.sql("revoke ada from mirror; set role ada; create view mine as select value from reports.t");
  await expect(write(stateWith(z.number(), 1.5), [1, 2])).rejects.toThrow("grant ada to mirror");
  await postgres.sql("grant ada to mirror");
  await write(stateWith(z.number(), 1.5), [1, 2]);
  expect(await postgres.sql("set role ada; select * from mine")).toContain("1.5");
});

test("behind a pooler, nothing outlasts a transaction, and the mirror that is overtaken stops", async () => {
  const { name } = await newDatabase("PostgreSQL");
  const { url } = await startPostgresProxy(postgres.url, { hidesProcess: true });
  const target = targetOf(`${url}?options=-csearch_path%3D${name}`);
  const { signal } = new AbortController();
  const options = { target, cluster: "a", keepsHistory: false, waits: true, signal, log: () => undefined };
  const first = await MirrorWriter.open(options);
  const second = await MirrorWriter.open(options);
  const update = { slot: 1, state: stateOf({}), changes: new Changes(0, false), events: new EventLog({}) };
  await first.write(update);
  await expect(second.write(update)).rejects.toThrow("another mirror writes");
  const database = await target.connect();
  await database.begin();
  expect(await database.select("select 1 from pg_locks where locktype = 'advisory'")).toHaveLength(1);
  await database.run("commit");
  expect(await database.select("select name from pg_settings where source = 'session'")).toEqual([]);
});

test("PostgreSQL reads few pages for each new row of a table that was analysed while empty", async () => {
  const database = await targetOf(postgres.url).connect();
  onTestFinished(() => database.close());
  await database.run("begin; create table grown (id text primary key, sum bigint); analyze grown");
  const rows = Array.from({ length: 4_000 }, (_, at) => [`${at}`, at]);
  await database.put(
    { name: "grown", keys: [{ name: "id", type: "text" }], columns: [{ name: "sum", type: "integer" }] },
    rows,
  );
  const [read] = await database.select("select pg_stat_get_xact_blocks_fetched('grown'::regclass) as pages");
  expect(Number(read?.["pages"])).toBeLessThan(2 * rows.length);
});
