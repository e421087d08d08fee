import { CellError, type ReadingOptions } from "./table.ts";
import { offsetOf } from "./time-zones.ts";

const LANGUAGES = ["en", "de", "fr", "es", "it", "nl", "pt"];
/** An offset, an abbreviation or a place. Java, Go and Temporal write a name behind the offset, which adds nothing. */
const ZONE =
  /[[(]?((?:UTC|GMT)? ?[+-]\d\d?(?::?\d\d)?|(?![ap]m\b)[a-z]{1,5}|[a-z]+\/[\w/+-]+)(?:(?<=\d)(?:\[[\w/+-]+| \(?[a-z]{3,5}))?[\])]?/;
const WITH_TIME = new RegExp(
  `^(.+?)(?:T|,? +)(\\d\\d?):(\\d\\d)(?::(\\d\\d)([.,]\\d+)?)?\\s*(?:([ap]m)\\s*)?(?:${ZONE.source})?$`,
  "i",
);
/** As in 20301231235900, 20301231T235900Z and Db2's 2030-12-31-23.59.00. */
const WITHOUT_COLONS =
  /^(\d{8}(?=[T ]?\d{6})|\S{8,11}(?=[ -]\d\d\.\d\d\.))[T -]?(\d\d)\.?(\d\d)\.?(\d\d)(?!\d)/;
const MIDNIGHT = /[T ](0?0:00(:00(\.0+)?)?|12:00(:00)? ?AM)$/i;
const SEPARATED = /^([\p{L}\d]+)[-/., ]+([\p{L}\d]+)[-/.,' ]+(\d+)\.?$/u;
const JOINED = [/^(\d\d?)(\p{L}+)(\d+)$/u, /^(\d\d)(\d\d)((?:19|20|99)?\d\d)$/, /^([129]\d{3})(\d\d)(\d\d)$/];
const NO_DATE = "is no date: write it like 2030-12-31";
const NO_ZONE = "has no time zone: give the zone of the file's times, like --time-zone Europe/Berlin";
/** A spreadsheet's count of days, perhaps with a time. */
export const SERIAL: RegExp = /^[1-9]\d{3,4}([.,]\d+)?$/;
/** As a count of days, this is before 1928. More often it is a day and a month, or a year. */
const FOUR_DIGITS = /^\d{4}(?:[.,]\d+)?$/;
/** The day 0 of each system. That of 1900 counts a 29 February which did not exist. */
const SERIAL_ORIGINS = { 1900: Date.UTC(1899, 11, 30), 1904: Date.UTC(1904, 0, 1) };

type Parts = readonly [year: string, month: string, day: string];

let monthNames: (readonly [name: string, month: number])[] | undefined;

/** The date in a cell, as YYYY-MM-DD. */
export function readDate(cell: string, options: ReadingOptions): string {
  const { dates: order, dropTime } = options;
  const text = withColons(cell, options).replace(MIDNIGHT, "");
  const [, day = text] = WITH_TIME.exec(text) ?? [];
  if (day !== text && !dropTime)
    throw new CellError(
      "is no date, because it has a time: give --drop-time to take the day as it is written",
    );
  const [date, other = date] = readingsOf(day, options).flatMap((parts) => dateOf(parts) ?? []);
  if (date === undefined)
    throw new CellError(`is no day of the calendar${order ? ` (--dates ${order})` : ""}`);
  if (other === date) return date;
  throw new CellError("can begin with the day or the month: give --dates dmy or --dates mdy");
}

/** The time in a cell in ISO 8601. It is converted to UTC only if the schema's `pattern` demands that. */
export function readDateTime(cell: string, options: ReadingOptions, pattern: RegExp | undefined): string {
  if (pattern?.test(cell)) return cell;
  const text = withColons(cell, options);
  // Spreadsheets and databases leave out the time at midnight.
  const [, date, hour = "", minute, second = "00", part = "", half, zone] =
    WITH_TIME.exec(text.includes(":") ? text : `${text} 0:00`) ?? [];
  if (date === undefined) throw new CellError("is no date with a time: write it like 2030-12-31T23:59:00Z");
  const local = `${readDate(date, options)}T${hourOf(Number(hour), half)}:${minute}:${second}`;
  const fraction = part.replace(",", ".");
  const offset = offsetOf(local, zone?.trim(), options);
  const time = new Date(local + (offset || "Z"));
  if (Number.isNaN(time.getTime())) throw new CellError("is no time of the day");
  const written = local + fraction + offset;
  if (pattern?.test(written) ?? offset !== "") return written;
  if (offset === "") throw new CellError(NO_ZONE);
  return `${time.toISOString().slice(0, 19)}${fraction}Z`;
}

/** Why a flag may have given a cell the wrong date or time. The text follows the quoted cell. */
export function doubtOfDate(cell: string, value: string): string | undefined {
  if (FOUR_DIGITS.test(cell))
    return `is read as ${value} by --serial-dates, but may be a day and a month, or a year`;
  if (value.includes("T") || !/:.*(Z|UTC|GMT|\+00(:?00)?)$/i.test(cell) || /[T ]00:00/.test(cell))
    return undefined;
  return `is read as ${value}, its day in UTC: in your time zone it may be another day`;
}

/** Rewrites a serial number, or a time without colons, as a date and HH:MM:SS. */
function withColons(text: string, { serialDates }: ReadingOptions): string {
  if (!SERIAL.test(text)) return text.replace(WITHOUT_COLONS, "$1 $2:$3:$4");
  if (serialDates !== undefined) return timeOfSerial(text, serialDates);
  if (FOUR_DIGITS.test(text))
    throw new CellError("is no complete date: write it with day, month and year, like 2030-12-31");
  const [usual, other] = (["1900", "1904"] as const).map((system) => timeOfSerial(text, system).slice(0, 10));
  throw new CellError(
    `is no date: if it is a spreadsheet's count of days, give --serial-dates 1900 for ${usual}, or --serial-dates 1904 for ${other}`,
  );
}

function timeOfSerial(text: string, system: "1900" | "1904"): string {
  const seconds = Math.round(Number(text.replace(",", ".")) * 86_400);
  return new Date(SERIAL_ORIGINS[system] + 1_000 * seconds).toISOString().slice(0, 19);
}

function readingsOf(text: string, options: ReadingOptions): Parts[] {
  const pattern = [SEPARATED, ...JOINED].find((each) => each.test(text));
  const [, first = "", second = "", third = ""] = pattern?.exec(text) ?? [];
  if (/^\d{4}$/.test(first)) return [[first, second, third]];
  if (third.length === 2) return [withCentury([first, second, third], options)];
  if (third.length !== 4) throw new CellError(NO_DATE);
  const both = { dmy: [third, second, first], mdy: [third, first, second] } as const;
  const { dates: order = "ymd" } = options;
  return order === "ymd" || /\D/.test(first + second) ? Object.values(both) : [both[order]];
}

function withCentury(
  [a, b, c]: readonly [string, string, string],
  { dates, firstYear }: ReadingOptions,
): Parts {
  if (firstYear === undefined)
    throw new CellError(
      "has no year of four digits: give the earliest year that is meant, like --first-year 1970 for 1970 to 2069",
    );
  if (dates === undefined)
    throw new CellError("can begin with the day, the month or the year: give --dates dmy, mdy or ymd");
  const [year, month, day] = ({ dmy: [c, b, a], mdy: [c, a, b], ymd: [a, b, c] } as const)[dates];
  if (!/^\d\d$/.test(year)) throw new CellError(`does not fit --dates ${dates}`);
  return [`${firstYear + ((Number(year) + 100 - (firstYear % 100)) % 100)}`, month, day];
}

function dateOf([year, monthText, day]: Parts): string | undefined {
  const month = /^\d\d?$/.test(monthText) ? Number(monthText) : monthNamed(monthText.toLowerCase());
  const exists =
    /^\d\d?$/.test(day) && new Date(Date.UTC(+year, month - 1, +day)).getUTCMonth() === month - 1;
  return exists ? `${year}-${twoDigits(month)}-${twoDigits(+day)}` : undefined;
}

/** 0 unless the text begins the name of exactly one month. */
function monthNamed(start: string): number {
  monthNames ??= LANGUAGES.flatMap((language) => {
    const { format } = new Intl.DateTimeFormat(language, { month: "long", timeZone: "UTC" });
    return Array.from({ length: 12 }, (_, at) => [format(Date.UTC(2000, at)).toLowerCase(), at + 1] as const);
  }).concat([
    ["mrz", 3],
    ["mrt", 3],
  ]);
  const [month = 0, other] = new Set(
    monthNames.filter(([name]) => name.startsWith(start)).map(([, each]) => each),
  );
  return start.length >= 3 && other === undefined ? month : 0;
}

function hourOf(hour: number, half: string | undefined): string {
  if (half === undefined) return twoDigits(hour);
  if (hour > 12) throw new CellError("is no time of the day");
  return twoDigits((hour % 12) + (half.toLowerCase() === "pm" ? 12 : 0));
}

function twoDigits(value: number): string {
  return String(value).padStart(2, "0");
}
