import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

/** A longer value is folded. */
const LINE_LENGTH_MAX = 90;
const HIDDEN = /(?!\n)[\p{Cc}\p{Bidi_Control}]/gu;

/** Escapes the characters that are invisible or would reorder the text around them. */
export function visible(text: string): string {
  return text.replaceAll(HIDDEN, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** A user's value as JSON. A long one unfolds on a click. */
export function Value({ value }: { readonly value: unknown }): JSX.Element | null {
  const [isOpen, setOpen] = useState(false);
  if (value === undefined) return null;
  const text = JSON.stringify(value, undefined, 2);
  const line = visible(text.replaceAll(/\n */g, " ").slice(0, LINE_LENGTH_MAX + 1));
  if (line.length <= LINE_LENGTH_MAX) return <code class={`is-${typeof value}`}>{line}</code>;
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{isOpen ? <small>Show less</small> : <code>{line.slice(0, LINE_LENGTH_MAX)}…</code>}</summary>
      {isOpen && <pre>{visible(typeof value === "string" ? value : text)}</pre>}
    </details>
  );
}

interface TableProps {
  readonly headings: readonly string[];
  readonly rows: readonly { readonly key: string | number; readonly cells: readonly ComponentChildren[] }[];
}

/** A table whose rows become cards on a phone, where each cell shows its heading. */
export function Table({ headings, rows }: TableProps): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          {headings.map((heading, column) => (
            <th key={column}>{heading}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ key, cells }) => (
          <tr key={key} data-key={key}>
            {cells.map((cell, column) => (
              <td key={column} data-label={headings[column]}>
                <div>{cell}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
