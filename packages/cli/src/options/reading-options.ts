import { type Command, InvalidArgumentError, Option } from "commander";
import { isTimeZone } from "../import/reading/time-zones.ts";
import { repeated, whole } from "./options.ts";

/** Adds the flags that say how `destiny import` reads a file. */
export function withReadingOptions(command: Command): Command {
  return withNotations(withLayout(command));
}

function withLayout(command: Command): Command {
  return command
    .option("--column <heading=member>", "the member that a column has; may be repeated", addColumn)
    .option("--ignore <heading>", "a column to leave out; may be repeated", repeated)
    .option("--ignore-others", "leave out all columns of CSV whose headings name no member")
    .option("--header <headings>", "the headings of a file that has none, with commas")
    .option("--encoding <name>", "such as windows-1252 or utf-16 (default: UTF-8)")
    .option(
      "--separator <character>",
      "between cells (default: the header's comma, semicolon, tab or |)",
      matching(/^[^"\r\n]$/, "one character"),
    )
    .addOption(
      new Option("--quotes <rule>", "for quotation marks that are padded or not doubled").choices([
        "padded",
        "loose",
        "backslash",
        "none",
      ]),
    )
    .option("--ragged-rows", "let rows end early, or have further empty cells")
    .option("--from-row <row>", "leave out the rows before this one", whole(1, Number.MAX_SAFE_INTEGER))
    .option("--to-row <row>", "leave out the rows after this one", whole(1, Number.MAX_SAFE_INTEGER))
    .option(
      "--skip-row <cell>",
      "leave out the rows with this cell, such as Total; may be repeated",
      addText,
    );
}

function withNotations(command: Command): Command {
  return command
    .addOption(
      new Option("--decimal <mark>", "what precedes the fraction of a number").choices(["point", "comma"]),
    )
    .option("--unit <text>", "a text beside numbers to leave out, such as EUR; may be repeated", addUnit)
    .option("--negative <text>", "a text that makes a number negative, such as DR; may be repeated", addUnit)
    .option("--null <cell>", "a cell that stands for no value, such as NULL; may be repeated", addText)
    .addOption(
      new Option("--dates <order>", "the order of day, month and year").choices(["dmy", "mdy", "ymd"]),
    )
    .option(
      "--first-year <year>",
      "the earliest year that two digits can mean, such as 1970",
      whole(1000, 9900),
    )
    .addOption(
      new Option("--serial-dates <year>", "read numbers as a spreadsheet's days since this year").choices([
        "1900",
        "1904",
      ]),
    )
    .option("--drop-time", "leave out the time where the command takes only a date")
    .option(
      "--utc-offset, --time-zone <zone>",
      "the zone of times that have none, such as Europe/Berlin or +01:00, or that of a name, such as EST=-05:00; may be repeated",
      addZone,
    )
    .option("--types-only", "only read the cells, and leave the schema's checks to the service");
}

/** Reads a flag's value, which must fit the pattern. */
export function matching(pattern: RegExp, expected: string): (text: string) => string {
  return (text) => {
    if (pattern.test(text)) return text;
    throw new InvalidArgumentError(`Give ${expected}.`);
  };
}

function addColumn(text: string, columns = new Map<string, string>()): Map<string, string> {
  const at = matching(/.=[^=]+$/s, "a heading and a member, such as Number=id")(text).lastIndexOf("=");
  return columns.set(text.slice(0, at), text.slice(at + 1));
}

function addZone(text: string, zones = new Map<string, string>()): Map<string, string> {
  const [, name = "", zone = ""] = /^(?:([a-z]+)=)?(.*)$/is.exec(text) ?? [];
  if (isTimeZone(zone)) return zones.set(name.toUpperCase(), zone);
  throw new InvalidArgumentError("Give a place such as America/New_York, or an offset such as -05:00.");
}

function addText(text: string, texts: readonly string[] = []): string[] {
  return [...texts, matching(/\S/, "a text that is not empty")(text).trim()];
}

function addUnit(text: string, units?: readonly string[]): string[] {
  return addText(matching(/^[\p{L}\p{Sc}%°]\S*$/u, "one word or sign, such as EUR or €")(text), units);
}
