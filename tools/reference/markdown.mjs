// Formats tables and figures for the pages of the reference.

/** A Markdown table. */
export function table(headings, rows) {
  const line = (cells) => `| ${cells.map((cell) => String(cell).replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(headings), `|${"---|".repeat(headings.length)}`, ...rows.map(line)].join("\n");
}

/** Inline code. */
export const code = (text) => `\`${text}\``;

/** Escapes plain text, such as a help text, so that Markdown shows it unchanged. */
export const escaped = (text) => text.replaceAll(/[<*]/g, "\\$&");

/** A number with separators of thousands. */
export const count = (value) => value.toLocaleString("en");

/** A size in the largest unit that divides it. */
export function bytes(value) {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = units.findLastIndex((_, each) => value % 1024 ** each === 0);
  return value === 0 ? "0" : `${count(value / 1024 ** power)} ${value === 1 ? "byte" : units[power]}`;
}

/** A duration in milliseconds, written in seconds if it is a whole number of them. */
export const millis = (value) => (value % 1000 === 0 ? `${count(value / 1000)} s` : `${count(value)} ms`);
