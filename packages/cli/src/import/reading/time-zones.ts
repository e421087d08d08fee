/// <reference lib="esnext.temporal" />
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { CellError, type ReadingOptions } from "./table.ts";

/** The abbreviations that have one meaning. CST, IST and BST have several. */
const ABBREVIATIONS: ReadonlyMap<string, string> = new Map([
  ["Z", "Z"],
  ["UTC", "Z"],
  ["GMT", "Z"],
  ["CET", "+01:00"],
  ["MEZ", "+01:00"],
  ["CEST", "+02:00"],
  ["MESZ", "+02:00"],
]);
const OFFSET = /^(?:UTC|GMT)? ?([+-])(\d\d?)(?::?(\d\d))?$/i;

/** Whether `--time-zone` can take this text: an offset, UTC, or a place such as Europe/Berlin. */
export function isTimeZone(text: string): boolean {
  const hasForm = /^(?:[+-]\d\d:\d\d|UTC|\w+\/.+)$/.test(text);
  return hasForm && unlessFailing(() => new Temporal.ZonedDateTime(0n, text)) !== undefined;
}

/**
 * The offset of a local time in the zone that its cell names, or else in that of `--time-zone`: "Z", such as
 * "+01:00", or "" if there is no zone. Throws {@link CellError}.
 */
export function offsetOf(local: string, written: string | undefined, { timeZone }: ReadingOptions): string {
  const zone = timeZone?.get(written?.toUpperCase() ?? "") ?? written;
  if (zone === undefined) return "";
  const [, sign, hours = "", minutes = "00"] = OFFSET.exec(zone) ?? [];
  if (sign !== undefined) return `${sign}${hours.padStart(2, "0")}:${minutes}`;
  if (zone.includes("/")) return offsetInPlace(local, zone);
  const offset = ABBREVIATIONS.get(zone.toUpperCase());
  if (offset !== undefined) return offset;
  throw new CellError(
    `has the zone ${zone}, and such a name can mean several: give its offset or its place, as in --time-zone ${zone}=-HH:MM or --time-zone ${zone}=Area/City`,
  );
}

function offsetInPlace(local: string, place: string): string {
  const time = unlessFailing(() => Temporal.PlainDateTime.from(local));
  if (time === undefined) throw new CellError("is no time of the day");
  const zoned = unlessFailing(() => time.toZonedDateTime(place, { disambiguation: "reject" }));
  if (zoned !== undefined) return zoned.offset;
  if (!isTimeZone(place)) throw new CellError("has an unknown time zone: write its offset, such as +01:00");
  const [one, other] = (["earlier", "later"] as const).map(
    (disambiguation) => time.toZonedDateTime(place, { disambiguation }).offset,
  );
  throw new CellError(
    `occurs twice or never in ${place}, whose clocks changed then: write ${one} or ${other} as its zone`,
  );
}
