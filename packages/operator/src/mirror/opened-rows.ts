import type { LoadedKeyring } from "@destiny/node/configuration/file-keyring";
import { withOpened } from "../reading/opened-values.ts";
import { jsonCell, parseJsonCell } from "./cells.ts";
import type { Row, Table } from "./database.ts";

/** The row in which each sealed value that the keys open has the further member `content`. */
export function openedRow(table: Table, row: Row, keys: LoadedKeyring): Promise<Row> {
  const cells = row.map(async (cell, at) => {
    const isJson = table.columns[at - table.keys.length]?.type === "json";
    if (!isJson || typeof cell !== "string" || !cell.includes('"sealed":')) return cell;
    return jsonCell(await withOpened(parseJsonCell(cell), keys, (content, value) => ({ content, ...value })));
  });
  return Promise.all(cells);
}
