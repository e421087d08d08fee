import { asTyped } from "./command-name.ts";
import { invocation } from "./invocation.ts";

/**
 * Prints a line of a command's result to standard output. Everything that is not a result goes through {@link
 * note}.
 */
export function printLine(line: string): void {
  invocation().stdout.write(`${asTyped(line)}\n`);
}

export function printJson(value: unknown): void {
  invocation().stdout.write(`${JSON.stringify(value, undefined, 2)}\n`);
}

/** Prints a line that is not a result, such as progress or a warning, to standard error. */
export function note(line: string): void {
  invocation().stderr.write(`${asTyped(line)}\n`);
}

/** Formats a table. Each column is as wide as its widest cell, and numbers are aligned right. */
export function formatTable(
  headings: readonly string[],
  rows: readonly (readonly (string | number)[])[],
): string {
  const cells = [headings, ...rows.map((row) => row.map(String))];
  const widths = headings.map((_, column) => Math.max(...cells.map((row) => (row[column] ?? "").length)));
  const numeric = headings.map((_, column) => rows.every((row) => typeof row[column] === "number"));
  const lines = cells.map((row) =>
    row
      .map((cell, column) => {
        const width = widths[column] ?? 0;
        return numeric[column] === true ? cell.padStart(width) : cell.padEnd(width);
      })
      .join("  ")
      .trimEnd(),
  );
  const rule = widths.map((width) => "-".repeat(width)).join("  ");
  lines.splice(1, 0, rule);
  return lines.join("\n");
}

/** Formats labels and values as two aligned columns. */
export function formatPairs(rows: readonly (readonly [string, string])[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, text]) => `${name.padEnd(width)}  ${text}`).join("\n");
}

/** Rounds a number to `digits` decimal places. */
export function round(value: number, digits = 2): number {
  return Number(value.toFixed(digits));
}

export function mebibytes(bytes: number): string {
  return `${(bytes / 1_048_576).toFixed(0)} MiB`;
}

/** A number with its noun, such as "1 row" or "2 rows". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** A size in megabytes. */
export function inMegabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
