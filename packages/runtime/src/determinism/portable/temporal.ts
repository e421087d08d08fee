/// <reference lib="esnext.temporal" preserve="true" />
// The `Temporal` of a service: frozen classes whose members count their work, and then call the library.
import { WHY_NOT_CLONED } from "@destiny/core/service/values/object-symbols";
import { readTemporalLibrary, type TemporalLibrary } from "./temporal-library.ts";
import { type TemporalMeter, TemporalValues } from "./temporal-values.ts";

type Namespace = typeof Temporal;
type InnerClass = TemporalLibrary["classes"][string];

const CLASSES =
  "PlainDate PlainTime PlainDateTime ZonedDateTime Duration Instant PlainYearMonth PlainMonthDay".split(" ");
const GETTER_STEPS = 100;
const FUNCTION_STEPS = 500;
/** These may search for a date, and round to a unit whose length varies. */
const DIFFERENCE_STEPS = 2_000;
const DIFFERENCES = ["until", "since", "round", "total"];
/** A zone's offsets are computed with large integers. */
const ZONE_FACTOR = 2;

function stepsOf(className: string, name: string, isGetter: boolean): number {
  const factor = className === "ZonedDateTime" ? ZONE_FACTOR : 1;
  if (isGetter) return factor * (name === "hoursInDay" ? FUNCTION_STEPS : GETTER_STEPS);
  // A duration may be relative to a time in a zone.
  if (className === "Duration" && [...DIFFERENCES, "compare"].includes(name))
    return ZONE_FACTOR * DIFFERENCE_STEPS;
  return factor * (DIFFERENCES.includes(name) ? DIFFERENCE_STEPS : FUNCTION_STEPS);
}

function refuseLocale(this: object): string {
  // The guard refuses this, and names the cause.
  (0).toLocaleString();
  return this.toString();
}

/** Gives `outer` a member for each function and getter of `inner`. */
function copyMembers(className: string, inner: object, outer: object, values: TemporalValues): void {
  for (const name of Object.getOwnPropertyNames(inner)) {
    const { value, get } = Reflect.getOwnPropertyDescriptor(inner, name) ?? {};
    const own: unknown = get ?? value;
    if (typeof own !== "function" || name === "constructor") continue;
    const steps = stepsOf(className, name, get !== undefined);
    const { member } = {
      member(this: unknown, ...args: unknown[]): unknown {
        return values.call(steps, own, this, args);
      },
    };
    Object.defineProperties(member, { name: { value: name }, length: { value: own.length } });
    if (name === "toLocaleString") Object.defineProperty(outer, name, { value: refuseLocale });
    else Object.defineProperty(outer, name, get === undefined ? { value: member } : { get: member });
  }
}

function classOf(name: string, Inner: InnerClass, values: TemporalValues): object {
  const steps = stepsOf(name, "constructor", false);
  class Outer {
    constructor(...args: unknown[]) {
      values.construct(steps, Inner, this, args);
    }
  }
  values.pair(Inner, Outer);
  copyMembers(name, Inner, Outer, values);
  copyMembers(name, Inner.prototype, Outer.prototype, values);
  Object.defineProperties(Outer.prototype, {
    [Symbol.toStringTag]: { value: `Temporal.${name}` },
    [WHY_NOT_CLONED]: { value: `structuredClone() cannot copy a Temporal.${name}, which never changes` },
  });
  return Object.defineProperties(Outer, { name: { value: name }, length: { value: Inner.length } });
}

/** `Date.now()` gives the agreed time, or says why there is none. A service's own zone is UTC. */
function nowOf({ Instant }: Namespace): object {
  const instant = () => Instant.fromEpochMilliseconds(Date.now());
  const zoned = (zone: Temporal.TimeZoneLike = "UTC") => instant().toZonedDateTimeISO(zone);
  return {
    [Symbol.toStringTag]: "Temporal.Now",
    timeZoneId: () => "UTC",
    instant,
    zonedDateTimeISO: zoned,
    plainDateTimeISO: (zone?: Temporal.TimeZoneLike) => zoned(zone).toPlainDateTime(),
    plainDateISO: (zone?: Temporal.TimeZoneLike) => zoned(zone).toPlainDate(),
    plainTimeISO: (zone?: Temporal.TimeZoneLike) => zoned(zone).toPlainTime(),
  };
}

/** Freezes the objects that the root's own members lead to, and returns them. */
function freezeMembers(root: object): object[] {
  const found = new Set([root]);
  for (const each of found) {
    for (const key of Reflect.ownKeys(Object.freeze(each))) {
      const { value, get } = Reflect.getOwnPropertyDescriptor(each, key) ?? {};
      if (Object(get ?? value) === (get ?? value)) found.add(get ?? value);
    }
  }
  return [...found];
}

function membersOf(library: TemporalLibrary, meter: TemporalMeter): object {
  const values = new TemporalValues(library, meter);
  const classes = Object.fromEntries(
    CLASSES.map((name) => [name, classOf(name, library.classes[name] as InnerClass, values)]),
  );
  const members = { ...classes, Now: nowOf(classes as unknown as Namespace) };
  meter.onMade(freezeMembers(members));
  return members;
}

/** Makes the global `Temporal`. The first read of one of its members loads the library, and counts like any other. */
export function makeTemporal(meter: TemporalMeter): Namespace {
  const library = readTemporalLibrary();
  let members: object | undefined;
  const namespace = Object.defineProperty({}, Symbol.toStringTag, { value: "Temporal" });
  for (const name of ["Now", ...CLASSES]) {
    const get = (): unknown => {
      members ??= membersOf(library(), meter);
      return Reflect.get(members, name);
    };
    Object.defineProperty(namespace, name, { get: Object.freeze(get) });
  }
  return Object.freeze(namespace) as Namespace;
}
