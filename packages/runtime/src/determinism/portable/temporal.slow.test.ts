import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { makeTemporal } from "./temporal.ts";

type Namespace = typeof Temporal;

const own = makeTemporal({ count() {}, nest: (run) => run(), onMade() {} });
const seconds = (year: number): number => Date.UTC(year, 0) / 1_000;

const ZONES = [
  "Europe/Berlin",
  "America/Sao_Paulo",
  "Australia/Lord_Howe",
  "Pacific/Apia",
  "Africa/Casablanca",
  "UTC",
  "-03:30",
];
const UNITS = ["year", "month", "week", "day", "hour"] as const;

/** The rules of these years are settled, so Node's own data has them too. */
const INPUT = fc.record({
  zone: fc.constantFrom(...ZONES),
  start: fc.integer({ min: seconds(1990), max: seconds(2015) }),
  nearChange: fc.option(fc.integer({ min: -7_200, max: 7_200 })),
  duration: fc.record({ months: fc.nat(30), days: fc.nat(40), hours: fc.nat(50), nanoseconds: fc.nat() }),
  unit: fc.constantFrom(...UNITS),
  disambiguation: fc.constantFrom("compatible", "earlier", "later", "reject"),
});
type Input = typeof INPUT extends fc.Arbitrary<infer Value> ? Value : never;

function resultsOf(
  T: Namespace,
  { zone, start, nearChange, duration, unit, disambiguation }: Input,
): string[] {
  const drawn = T.Instant.fromEpochMilliseconds(1_000 * start).toZonedDateTimeISO(zone);
  const change = nearChange === null ? null : drawn.getTimeZoneTransition("previous");
  const first = change?.add({ seconds: nearChange ?? 0 }) ?? drawn;
  const second = first.add(duration);
  const uses = [
    () => [first, second, first.hoursInDay, first.startOfDay(), first.weekOfYear, first.offset],
    () => [
      first.getTimeZoneTransition("previous"),
      first.subtract({ years: 2 }).getTimeZoneTransition("next"),
    ],
    () => first.toPlainDateTime().add({ hours: 1 }).toZonedDateTime(zone, { disambiguation }),
    () => [first.until(second, { largestUnit: unit }), second.since(first, { smallestUnit: unit })],
    () => T.Duration.from(duration).round({ largestUnit: unit, relativeTo: first.toPlainDate() }),
    () => T.ZonedDateTime.from(String(second)).equals(second),
    () => [first.toPlainDate().toPlainYearMonth().daysInMonth, first.toPlainDate().with({ day: 31 })],
  ];
  return uses.map((use) => {
    try {
      return JSON.stringify(use());
    } catch (error) {
      return (error as Error).name;
    }
  });
}

test("dates, durations and zones give the results of Node's own Temporal", async () => {
  await fc.assert(
    fc.property(INPUT, (input) => {
      expect(resultsOf(own, input)).toEqual(resultsOf(Temporal, input));
    }),
    { seed: 1, numRuns: 300 },
  );
});

// Another library may give other results, and then needs a new level.
test("the results of each feature level never change", () => {
  const results = Array.from({ length: 120 }, (_, at) =>
    resultsOf(own, {
      zone: ZONES[at % ZONES.length]!,
      start: seconds(1990) + 12_345_678 * at,
      nearChange: at % 3 === 0 ? null : 120 * (at - 60),
      duration: { months: at % 31, days: at % 41, hours: at % 53, nanoseconds: at },
      unit: UNITS[at % UNITS.length]!,
      disambiguation: "compatible",
    }),
  );
  expect({ [NEWEST_FEATURE_LEVEL]: hash("sha256", JSON.stringify(results)) }).toEqual({
    10: "3c18c74835b2292e4349d2488ef499c99cea12caa82dffdfc0688378427cc355",
  });
});

test("the machine's locale, zone and Intl change no result", () => {
  const module = new URL("./temporal.ts", import.meta.url);
  const script = `import { makeTemporal } from "${module}";
    const digits = (12).toLocaleString();
    Intl.DateTimeFormat = globalThis.Temporal = undefined;
    const { Duration, ZonedDateTime } = makeTemporal({ count() {}, nest: (run) => run(), onMade() {} });
    console.log(digits, [Duration.from({ days: 12 }), new ZonedDateTime(0n, "Europe/Berlin")].join(" "));`;
  const env = { ...process.env, LC_ALL: "ar_EG.UTF-8", TZ: "Pacific/Chatham" };
  expect(
    execFileSync(process.execPath, ["--input-type=module", "-e", script], { env, encoding: "utf8" }),
  ).toBe("\u0661\u0662 P12D 1970-01-01T01:00:00+01:00[Europe/Berlin]\n");
});

test("the classes have the members of Node's own", () => {
  const membersOf = (T: Namespace) =>
    Object.getOwnPropertyNames(T).map((name) => {
      const member = Reflect.get(T, name);
      return [
        name,
        ...[member, Object(member.prototype)].map((each) => Object.getOwnPropertyNames(each).sort()),
      ];
    });
  expect(membersOf(own).sort()).toEqual(membersOf(Temporal).sort());
});

test("every zone of the table can be named, and keeps its spelling", () => {
  const table = gunzipSync(readFileSync(new URL("../../../dist/realm/time-zones.json.gz", import.meta.url)));
  const names: [string, string][] = JSON.parse(String(table)).names;
  const idOf = (name: string): string => new own.ZonedDateTime(0n, name).timeZoneId;
  expect(names.filter(([name]) => idOf(name).toLowerCase() !== name)).toEqual([]);
  expect(names.filter(([, primary]) => idOf(primary.toLowerCase()) !== primary)).toEqual([]);
});

test("classes can be extended, and arguments are converted as the standard says", () => {
  class Day extends own.PlainDate {}
  const text = { toString: () => "07" } as unknown as number;
  expect(new Day(2027, text, 1).add({ days: text }).toString()).toBe("2027-07-08");
  expect(new Day(2027, 1, 1)).toBeInstanceOf(Day);
  expect(() => own.PlainDate.prototype.add.call({}, { days: 1 })).toThrow(TypeError);
  expect(() => own.PlainDate.from({ year: Symbol() } as never)).toThrow(TypeError);
  expect(() => +new Day(2027, 1, 1)).toThrow(TypeError);
});
