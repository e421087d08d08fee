// Cases for the members of `Temporal` that accept no general operand.
import { TEMPORAL_RECEIVERS } from "../temporal-receivers.ts";

const ZONE = '$flag ? "America/Nuuk" : "+05:45"';
const STEP = "{ hours: $small }";

/** For each class, the arguments of the methods that it does not share with all others. */
const OWN_ARGUMENTS: Record<string, Record<string, string>> = {
  Duration: { with: "{ days: $small }", total: '{ unit: "day", relativeTo: "2027-01-31" }' },
  Instant: { toZonedDateTimeISO: ZONE },
  PlainDate: { with: "{ day: $small }", toZonedDateTime: ZONE, withCalendar: '"gregory"' },
  PlainDateTime: { with: "{ day: $small }", toZonedDateTime: ZONE, withCalendar: '"gregory"' },
  PlainMonthDay: { with: "{ day: $small }", toPlainDate: "{ year: $index }" },
  PlainTime: { with: "{ hour: $small }" },
  PlainYearMonth: {
    with: "{ month: $small }",
    toPlainDate: "{ day: $small }",
    add: "{ months: $small }",
    subtract: "{ months: $small }",
  },
  ZonedDateTime: {
    with: "{ day: $small }",
    withCalendar: '"gregory"',
    withTimeZone: ZONE,
    getTimeZoneTransition: '$flag ? "next" : "previous"',
  },
};

function casesOf(type: string, instance: string): [subject: string, expression: string][] {
  const name = type.replace("Temporal.", "");
  const [self, rounding] =
    name === "Duration" ? [`${type}.from({ minutes: $index })`, '"hour"'] : [instance, '"minute"'];
  const shared = { add: STEP, subtract: STEP, equals: self, since: self, until: self, round: rounding };
  const methods = Object.entries({ ...shared, ...OWN_ARGUMENTS[name] });
  return [
    ...methods.map(([method, args]): [string, string] => [
      `${type}.prototype.${method}`,
      `${self}.${method}(${args})`,
    ]),
    [`${type}.prototype.valueOf`, `attempt(() => ${self}.valueOf())`],
    [`${type}.compare`, `${type}.compare(${self}, ${self})`],
    [`${type}.from`, `${type}.from(String(${self})) ¦ ${type}.from($date)`],
  ];
}

/** As `FORMAT_CASES`. It also has subjects that do not exist, such as `Temporal.PlainMonthDay.prototype.add`. */
export const TEMPORAL_CASES: Record<string, string> = {
  ...Object.fromEntries(
    Object.entries(TEMPORAL_RECEIVERS).flatMap(([type, instance]) => casesOf(type, instance)),
  ),
  "Temporal.PlainDate": "new Temporal.PlainDate($index, 2, $small)",
  "Temporal.PlainDateTime": "new Temporal.PlainDateTime($index, 2, $small)",
  "Temporal.ZonedDateTime": `new Temporal.ZonedDateTime(BigInt($index) ** 7n, ${ZONE})`,
};
