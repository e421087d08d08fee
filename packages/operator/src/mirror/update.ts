// The statements of one transaction, which brings the database from the slot that it shows to a later one.

import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { EventLog } from "@destiny/core/replica/state/events/event-log";
import type { LoadedKeyring } from "@destiny/node/configuration/file-keyring";
import { textCell } from "./cells.ts";
import { type Changes, storedEventRows, valueCells } from "./changes.ts";
import type { CollectionTable } from "./collection-table.ts";
import type { Database, Table } from "./database.ts";
import { addedColumns, createTable } from "./fit-tables.ts";
import type { MirroredState, ReadEntry } from "./mirrored-state.ts";
import { CALLS, EVENTS, entryCells, HISTORY, ownRow, PRESENT, UNREADABLE } from "./own-tables.ts";
import { type RowChange, writeRows } from "./row-batches.ts";
import { quote, shortDigest } from "./sql-names.ts";

/** The state after a slot, and the changes that have led to it. */
export interface Update {
  readonly slot: SequenceNumber;
  readonly state: MirroredState;
  readonly events: EventLog;
  readonly changes: Changes;
}

/** An open transaction. */
export interface Writing {
  readonly database: Database;
  /** The slot that the database showed before. */
  readonly shown: SequenceNumber;
  readonly keepsHistory: boolean;
  readonly keys: LoadedKeyring | undefined;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

/** Writes the entries that calls have written. */
export async function writeChanges(writing: Writing, { state, changes }: Update): Promise<void> {
  const { database, signal } = writing;
  const mayRepair = (await database.select(`select 1 from ${UNREADABLE.name} limit 1`)).length > 0;
  function* rows(): Generator<RowChange> {
    for (const entry of state.read(changes.written.values())) {
      yield changeOf(entry);
      if (mayRepair && entry.error === undefined)
        yield ["remove", UNREADABLE, entryCells(entry.table.collection, entry.key).slice(0, 1)];
    }
  }
  await writeRows(database, rows(), signal, writing.keys);
  await writeCalls(writing, changes);
}

/** What the database will lack for good after it has skipped slots; undefined if the state has all that it keeps. */
export async function lossOf(
  { database, shown, keepsHistory }: Writing,
  { events, changes }: Update,
): Promise<string | undefined> {
  const last = Math.max(await lastNumber(database, EVENTS), events.origin);
  if (events.expired > last)
    return `the events ${last + 1} to ${events.expired}, which the cluster no longer keeps`;
  return keepsHistory && shown > 0 ? `the calls of the slots ${shown + 1} to ${changes.after}` : undefined;
}

/** Compares all rows with the collections, and writes those that differ. */
export async function writeState(writing: Writing, { slot, state, events, changes }: Update): Promise<void> {
  const { database, signal, keepsHistory, log } = writing;
  if (slot > 0) log(`comparing all rows with the state after slot ${slot}`);
  const annotated = new Set<Table>();
  for (const table of state.tables.values()) {
    await keepOnly(database, table, (kept) =>
      writeRows(database, kept ? keyRows(state, table, kept) : [], signal),
    );
    if (await isAnnotated(database, table)) annotated.add(table);
  }
  let unreadable = 0;
  function* withoutValue({ table, key }: ReadEntry, kept: Table | undefined): Generator<RowChange> {
    unreadable += 1;
    // The entry still exists, so what users have attached to its row must stay.
    yield annotated.has(table)
      ? ["put", table, table.rowOf(key, undefined)]
      : ["remove", table, table.keyCells(key)];
    if (kept) yield ["put", kept, entryCells(table.collection, key).slice(0, 1)];
  }
  function* rows(keptUnreadable: Table | undefined): Generator<RowChange> {
    for (const entry of state.read()) {
      yield changeOf(entry);
      if (entry.error !== undefined) yield* withoutValue(entry, keptUnreadable);
      else if (keepsHistory) yield ["put", PRESENT, valueCells(entry)];
    }
  }
  if (keepsHistory) await createTable(database, PRESENT, "temporary table");
  await keepOnly(database, UNREADABLE, (kept) => writeRows(database, rows(kept), signal, writing.keys));
  await writeRows(
    database,
    storedEventRows(events, await lastNumber(database, EVENTS)),
    signal,
    writing.keys,
  );
  await writeCalls(writing, changes);
  if (keepsHistory) await keepDifferences(database, slot);
  if (unreadable > 0)
    log(`entries that have no values because their conversion fails: ${unreadable}. See ${UNREADABLE.name}`);
}

function* keyRows(state: MirroredState, table: CollectionTable, kept: Table): Generator<RowChange> {
  for (const key of state.keysOf(table)) yield ["put", kept, table.keyCells(key)];
}

/** Whether deleting a row of the table could delete a user's data. */
async function isAnnotated(database: Database, table: Table): Promise<boolean> {
  return (await database.referrersOf(table.name)).length + (await addedColumns(database, table)).length > 0;
}

function changeOf({ table, key, value, error }: ReadEntry): RowChange {
  if (error !== undefined)
    return ["put", UNREADABLE, [...entryCells(table.collection, key), textCell(error)]];
  return value === undefined
    ? ["remove", table, table.keyCells(key)]
    : ["put", table, table.rowOf(key, value)];
}

async function writeCalls(
  { database, shown, keepsHistory, signal, keys }: Writing,
  changes: Changes,
): Promise<void> {
  await writeRows(database, changes.events, signal, keys);
  if (keepsHistory)
    await writeRows(database, changes.historyRows(shown, await lastNumber(database, CALLS)), signal, keys);
}

/** Adds to the history what no known call has written: the first state, a conversion, or the slots of a gap. */
async function keepDifferences(database: Database, slot: SequenceNumber): Promise<void> {
  const call = (await lastNumber(database, CALLS)) + 1;
  await database.put(CALLS, [ownRow(CALLS, { call, slot })]);
  const insert = `insert into ${HISTORY.name} (entry, call, collection, key, value) select entry, ${call}, collection, key`;
  await database.run(`${insert}, value from ${PRESENT.name} p where value is distinct from
    (select value from ${HISTORY.name} where entry = p.entry order by call desc limit 1)`);
  await database.run(`${insert}, null from ${HISTORY.name} h where value is not null
    and not exists (select 1 from ${PRESENT.name} where entry = h.entry)
    and not exists (select 1 from ${UNREADABLE.name} where entry = h.entry)
    and not exists (select 1 from ${HISTORY.name} where entry = h.entry and call > h.call)`);
  await database.run(`drop table ${PRESENT.name}`);
}

async function lastNumber(database: Database, { name, keys }: Table): Promise<number> {
  const [row] = await database.select(`select max(${keys[0]?.name}) as highest from ${name}`);
  return Number(row?.["highest"] ?? 0);
}

/**
 * Deletes the rows of a table whose keys `fill` does not put into `kept`, a temporary table. `kept` is undefined
 * if the table is empty.
 */
async function keepOnly(
  database: Database,
  { name, keys }: Table,
  fill: (kept: Table | undefined) => Promise<void>,
): Promise<void> {
  const table = quote(name);
  if ((await database.select(`select 1 from ${table} limit 1`)).length === 0) return fill(undefined);
  const kept = { name: `destiny_kept_${shortDigest(name, 16)}`, keys, columns: [] };
  await createTable(database, kept, "temporary table");
  await fill(kept);
  const isSame = keys.map((key) => `${kept.name}.${quote(key.name)} = ${table}.${quote(key.name)}`);
  await database.run(
    `delete from ${database.only} ${table} where not exists (select 1 from ${kept.name} where ${isSame.join(" and ")})`,
  );
  await database.run(`drop table ${kept.name}`);
}
