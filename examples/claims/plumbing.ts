// What this application needs beside its own rules: exact money, business days, search terms and agreed values.
import { z } from "zod";

/** Callers write amounts and rates as decimals. The state has whole cents and millionths. */
export const Amount = decimal(/^\d{1,12}\.\d{2}$/);
export const Rate = decimal(/^\d\.\d{6}$/);

function decimal(form: RegExp) {
  return z
    .string()
    .regex(form)
    .transform((text) => Number(text.replace(".", "")));
}

export const amountText = (cents: number) => (cents / 100).toFixed(2);

/** A fraction of an amount that is not negative, rounded to the nearest cent. */
export function fractionOf(cents: number, numerator: number, denominator: number): number {
  return Number((2n * BigInt(cents) * BigInt(numerator) + BigInt(denominator)) / (2n * BigInt(denominator)));
}

export const daysBetween = (from: string, to: string) => (Date.parse(to) - Date.parse(from)) / 86_400_000;

export function dateAt(time: number, timeZone: string): Temporal.PlainDate {
  return Temporal.Instant.fromEpochMilliseconds(time).toZonedDateTimeISO(timeZone).toPlainDate();
}

/** The time at which an office closes, so many of its business days from now. */
export function closingTime(now: number, days: number, office: { timeZone: string; holidays: string[] }) {
  let date = dateAt(now, office.timeZone);
  for (let counted = 0; counted < days;) {
    date = date.add({ days: 1 });
    if (date.dayOfWeek <= 5 && !office.holidays.includes(date.toString())) counted += 1;
  }
  return date.toZonedDateTime({ timeZone: office.timeZone, plainTime: "17:00" }).epochMilliseconds;
}

/** A search ignores accents and letter case. */
export const searchTerm = (text: string) => text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();

/** Every part of a name is the beginning of one of these. */
export function endingsOf(name: string): string[] {
  const letters = [...searchTerm(name)];
  return letters.map((_, start) => letters.slice(start).join(""));
}

/** The middle one of three values lies between two honest ones. Undefined while there are fewer. */
export const middleOfThree = (values: number[]) =>
  values.length < 3 ? undefined : values.toSorted((one, other) => one - other)[1];

/** Adds an approval, and says whether two organisations have given one. */
export function approve(proposal: { approvedBy: string[] }, organisation: string): boolean {
  if (proposal.approvedBy.includes(organisation)) throw new Error("your organisation has already approved");
  return proposal.approvedBy.push(organisation) >= 2;
}

export function found<Value>(value: Value | undefined, name: string): Value {
  if (value === undefined) throw new Error(`there is no such ${name}`);
  return value;
}
