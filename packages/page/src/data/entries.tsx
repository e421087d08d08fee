import type { EntryRow } from "@destiny/node/data/data-report";
import type { JSX } from "preact";
import { Table, Value, visible } from "./cells.tsx";

const COLUMNS_MAX = 7;
const HEADING_LENGTH_MAX = 24;

interface EntriesProps {
  readonly rows: readonly EntryRow[];
  readonly index: string | undefined;
  /** Goes to a member of a plain state. */
  readonly open: (key: string) => void;
}

/** Keys and values. Values that are similar objects get a column for each field. */
export function Entries({ rows, index, open }: EntriesProps): JSX.Element {
  const fields = fieldsOf(rows);
  const cellsOf = (row: EntryRow): JSX.Element[] => {
    const members = new Map(fields && Object.entries(row.value as object));
    return [
      <Key key="key" row={row} open={open} />,
      ...(index === undefined ? [] : [<Value key="index" value={row.indexKey} />]),
      ...(fields?.map((field) => <Value key={field} value={members.get(field)} />) ?? [
        <Whole key="value" row={row} />,
      ]),
    ];
  };
  const headings = ["Key", ...(index === undefined ? [] : [index]), ...(fields ?? ["Value"])];
  return (
    <Table
      headings={headings.map(visible)}
      rows={rows.map((row) => ({ key: row.key, cells: cellsOf(row) }))}
    />
  );
}

function Key({ row, open }: { readonly row: EntryRow } & Pick<EntriesProps, "open">): JSX.Element {
  const text = visible(row.key) || '""';
  if (row.size === undefined && !row.shortened) return <b>{text}</b>;
  return (
    <button type="button" class="member" onClick={() => open(row.key)}>
      {text} <small>{row.size?.toLocaleString("en")}</small>
    </button>
  );
}

function Whole({ row: { value, error, shortened } }: { readonly row: EntryRow }): JSX.Element {
  if (error !== undefined) return <pre class="bad">{visible(error)}</pre>;
  return (
    <>
      <Value value={value} />
      {shortened && <small>Shortened. Click the key for more.</small>}
    </>
  );
}

/** The fields of the values; null unless these are whole objects with few fields and a common one. */
function fieldsOf(rows: readonly EntryRow[]): string[] | null {
  const lists = rows.map(({ value, shortened }) =>
    typeof value !== "object" || value === null || Array.isArray(value) || shortened
      ? []
      : Object.keys(value),
  );
  const fields = [...new Set(lists.flat())];
  if (fields.length > COLUMNS_MAX || fields.some(({ length }) => length > HEADING_LENGTH_MAX)) return null;
  return fields.some((field) => lists.every((list) => list.includes(field))) ? fields.sort() : null;
}
