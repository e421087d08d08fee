import { setImmediate } from "node:timers/promises";
import type { LoadedKeyring } from "@destiny/node/configuration/file-keyring";
import { withOpened } from "../reading/opened-values.ts";
import { jsonCell, parseJsonCell } from "./cells.ts";
import type { Database, Row, Table } from "./database.ts";

/** About this many characters of rows are collected before they are sent. */
const BATCH_SIZE = 1_000_000;
const CELL_SIZE = 8;

/** A row to insert or replace, or the key of a row to delete. */
export type RowChange = readonly [kind: "put" | "remove", table: Table, row: Row];

/** Writes changes of different rows in few statements, and in bounded memory. `keys` open sealed values. */
export async function writeRows(
  database: Database,
  changes: Iterable<RowChange>,
  signal: AbortSignal,
  keys?: LoadedKeyring,
): Promise<void> {
  const batches = { remove: new Map<Table, Row[]>(), put: new Map<Table, Row[]>() };
  let size = 0;
  const flush = async (): Promise<void> => {
    for (const kind of ["remove", "put"] as const) {
      for (const [table, rows] of batches[kind]) await database[kind](table, rows);
      batches[kind].clear();
    }
    size = 0;
  };
  for (const [kind, table, row] of changes) {
    if (!batches[kind].has(table)) batches[kind].set(table, []);
    batches[kind].get(table)?.push(keys && kind === "put" ? await openedRow(table, row, keys) : row);
    size += sizeOf(row);
    if (size < BATCH_SIZE) continue;
    await flush();
    await setImmediate(); // SQLite is synchronous, and signals and requests for metrics must arrive.
    signal.throwIfAborted();
  }
  await flush();
}

function sizeOf(row: Row): number {
  let size = CELL_SIZE * row.length;
  for (const cell of row) if (typeof cell === "string") size += cell.length;
  return size;
}

/** The row in which each sealed value that the keys open has the further member `content`. */
function openedRow(table: Table, row: Row, keys: LoadedKeyring): Promise<Row> {
  const cells = row.map(async (cell, at) => {
    const isJson = table.columns[at - table.keys.length]?.type === "json";
    if (!isJson || typeof cell !== "string" || !cell.includes('"sealed":')) return cell;
    return jsonCell(await withOpened(parseJsonCell(cell), keys, (content, value) => ({ content, ...value })));
  });
  return Promise.all(cells);
}
