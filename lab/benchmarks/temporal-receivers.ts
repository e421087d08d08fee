/** For each class of `Temporal`, an expression that gives an instance. */
export const TEMPORAL_RECEIVERS: Record<string, string> = Object.fromEntries(
  Object.entries({
    Duration: "P1Y2M3DT4H",
    Instant: "2027-03-28T01:00Z",
    PlainDate: "2027-01-31",
    PlainDateTime: "2027-03-28T02:30",
    PlainMonthDay: "02-29",
    PlainTime: "23:59:59.5",
    PlainYearMonth: "2027-02",
    ZonedDateTime: "2027-03-27T02:30[Europe/Berlin]",
  }).map(([name, text]) => [`Temporal.${name}`, `Temporal.${name}.from("${text}")`]),
);
