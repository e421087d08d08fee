// Cron expressions. A local time is a clock's reading, counted in milliseconds as if that clock showed UTC.

/** The values that each field of an expression allows, ascending. */
export interface Cron {
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  /** {@link LAST_DAY} stands for the last day of a month. */
  readonly days: readonly number[];
  readonly months: readonly number[];
  /** From 0 to 7, which are both Sunday. */
  readonly weekdays: readonly number[];
}

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** The names of the values from `min` on. */
  readonly words?: readonly string[];
}

export const MINUTE = 60_000;
export const HOUR: number = 60 * MINUTE;
export const DAY: number = 24 * HOUR;

const LAST_DAY = 32;
const LENGTH_MAX = 200;
const MONTH_DAYS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
const DAY_OF_MONTH: Field = { name: "day of the month", min: 1, max: 31 };
const DAY_OF_WEEK: Field = {
  name: "day of the week",
  min: 0,
  max: 7,
  words: "SUN MON TUE WED THU FRI SAT".split(" "),
};
const FIELDS: readonly Field[] = [
  { name: "minute", min: 0, max: 59 },
  { name: "hour", min: 0, max: 23 },
  DAY_OF_MONTH,
  { name: "month", min: 1, max: 12, words: "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC".split(" ") },
  DAY_OF_WEEK,
];

/** Throws an error whose message says what is wrong with the expression. */
export function parseCron(expression: string): Cron {
  if (expression.length > LENGTH_MAX) throw new Error(`it may have at most ${LENGTH_MAX} characters`);
  const texts = expression.trim().toUpperCase().split(/\s+/);
  if (texts.length !== FIELDS.length)
    throw new Error(
      `it needs five fields (${FIELDS.map(({ name }) => name).join(", ")}), not ${texts.length}`,
    );
  const [minutes = [], hours = [], days = [], months = [], weekdays = []] = FIELDS.map((field, index) => {
    const values = (texts[index] as string).split(",").flatMap((item) => valuesOf(item, field));
    return [...new Set(values)].sort((one, other) => one - other);
  });
  // Some programs take this for "or" and others for "and", and both surprise their users.
  if (texts[2] !== "*" && texts[4] !== "*")
    throw new Error("it restricts both the day of the month and the day of the week: make one of them *");
  const [firstDay = LAST_DAY] = days;
  if (!days.includes(LAST_DAY) && months.every((month) => firstDay > (MONTH_DAYS[month - 1] as number)))
    throw new Error(`none of its months has a day ${firstDay}: write L for the last day of a month`);
  return { minutes, hours, days, months, weekdays };
}

function valuesOf(item: string, field: Field): number[] {
  if (item === "L" && field === DAY_OF_MONTH) return [LAST_DAY];
  const [, range, from, to, step] = /^(\*|(\w+)(?:-(\w+))?)(?:\/(\d+))?$/.exec(item) ?? [];
  if (range === undefined || (step !== undefined && from !== undefined && to === undefined))
    throw new Error(`the ${field.name} "${item}" has none of the forms *, 5, 1-5, */2 and 1-5/2`);
  const [first, last] = from === undefined ? [field.min, field.max] : boundsOf(from, to ?? from, field);
  const stride = Number(step ?? 1);
  if (last < first) throw new Error(`the ${field.name} "${item}" ends before it begins`);
  if (stride < 1 || stride > field.max)
    throw new Error(`the ${field.name} "${item}" needs a step from 1 to ${field.max}`);
  return Array.from(
    { length: Math.floor((last - first) / stride) + 1 },
    (_, index) => first + index * stride,
  );
}

function boundsOf(from: string, to: string, field: Field): [first: number, last: number] {
  const [first, last] = [numberOf(from, field), numberOf(to, field)];
  // Sunday is both 0 and 7, so SAT-SUN is a range.
  return [first, field === DAY_OF_WEEK && last === 0 && first > 0 ? field.max : last];
}

function numberOf(text: string, { name, min, max, words = [] }: Field): number {
  const value = /^\d+$/.test(text) ? Number(text) : min + words.indexOf(text);
  if (value >= min && value <= max) return value;
  const named = words.length === 0 ? "" : ` or from ${words[0]} to ${words.at(-1)}`;
  throw new Error(`the ${name} must be from ${min} to ${max}${named}, not ${text}`);
}

/** The first local time after `local` that the expression names. */
export function matchAfter(cron: Cron, local: number): number {
  for (let day = Math.floor(local / DAY); ; day += 1) {
    if (!hasDay(cron, day)) continue;
    for (const hour of cron.hours) {
      const start = day * DAY + hour * HOUR;
      const minute =
        start + HOUR > local ? cron.minutes.find((each) => start + each * MINUTE > local) : undefined;
      if (minute !== undefined) return start + minute * MINUTE;
    }
  }
}

/** `day` counts from 1 January 1970, which was a Thursday. */
function hasDay({ days, months, weekdays }: Cron, day: number): boolean {
  const weekday = (((day + 4) % 7) + 7) % 7;
  if (!(weekdays.includes(weekday) || weekdays.includes(weekday + 7))) return false;
  const { month, dayOfMonth } = dateOf(day);
  const isLast = days.includes(LAST_DAY) && dateOf(day + 1).dayOfMonth === 1;
  return months.includes(month) && (isLast || days.includes(dayOfMonth));
}

/** Counts in cycles of 400 years, whose years begin with March, so that a leap day is the last day of its year. */
function dateOf(day: number): { readonly month: number; readonly dayOfMonth: number } {
  const inCycle = (day + 719_468) % 146_097;
  const leapDays = Math.floor(inCycle / 1_460) - Math.floor(inCycle / 36_524) + Math.floor(inCycle / 146_096);
  const year = Math.floor((inCycle - leapDays) / 365);
  const inYear = inCycle - (365 * year + Math.floor(year / 4) - Math.floor(year / 100));
  const sinceMarch = Math.floor((5 * inYear + 2) / 153);
  return {
    month: ((sinceMarch + 2) % 12) + 1,
    dayOfMonth: inYear - Math.floor((153 * sinceMarch + 2) / 5) + 1,
  };
}
