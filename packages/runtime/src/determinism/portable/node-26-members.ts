// The built-ins of Node 26 that a service gets from Destiny, because V8's own depend on the machine or on the version.
import { freezeClass } from "@destiny/core/service/values/freeze-class";
import { BYTE_FUNCTIONS, BYTE_METHODS } from "./byte-decoding.ts";
import { ITERATOR_FUNCTIONS } from "./newer-members.ts";
import { makeTemporal } from "./temporal.ts";
import type { TemporalMeter } from "./temporal-values.ts";

/** For each owner, what a service finds in place of some of its members. */
export type MemberTable = readonly (readonly [owner: object, members: object])[];

const { rawJSON } = JSON as unknown as { rawJSON(text: string): object };
const { getTime } = Date.prototype;
const NativeIterator = Iterator;

const JSON_FUNCTIONS = {
  rawJSON(given: unknown): object {
    const text = `${given}`;
    try {
      return rawJSON(text);
    } catch (error) {
      throw error instanceof SyntaxError
        ? new SyntaxError("the text is no number, text, boolean or null in JSON")
        : error;
    }
  },
};

function* chain(sources: readonly Iterable<unknown>[]): Generator<unknown> {
  for (const source of sources) for (const item of source) yield item;
}
// All its results inherit from its `prototype`.
freezeClass(chain);

function concat(...sources: Iterable<unknown>[]): Generator<unknown> {
  for (const source of sources)
    if (Object(source) !== source || typeof source[Symbol.iterator] !== "function")
      throw new TypeError("Iterator.concat takes only objects that are iterable");
  return chain(sources);
}

function URLPattern(): never {
  throw new Error("URLPattern cannot be used in a service: its results differ between versions of Node");
}

/** Makes the members for the realm or the process in which this module runs. */
export function node26Members(meter: TemporalMeter): MemberTable {
  const temporal = makeTemporal(meter);
  const dateMethods = {
    toTemporalInstant(this: Date): unknown {
      return temporal.Instant.fromEpochMilliseconds(getTime.call(this));
    },
  };
  const table: MemberTable = [
    [globalThis, { Temporal: temporal, URLPattern }],
    [Date.prototype, dateMethods],
    [NativeIterator, { ...ITERATOR_FUNCTIONS, concat }],
    [JSON, JSON_FUNCTIONS],
    // Only later versions of Node have it.
    [Math, { sumPrecise: undefined }],
    // In a realm's script, the plain name means the process's class.
    [globalThis.Uint8Array, BYTE_FUNCTIONS],
    [globalThis.Uint8Array.prototype, BYTE_METHODS],
  ];
  for (const [, members] of table) freezeClass(members);
  return table;
}
