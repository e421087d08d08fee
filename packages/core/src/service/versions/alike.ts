// A version that is edited in place and has no `fromPrevious` takes the calls and events whose declarations are
// as in the version before it. A version that converts data takes none: equal schemas may mean euros and cents.
import { jsonSchemaOf, type StandardSchema } from "../values/standard-schema.ts";
import { type Contract, contractsUpTo } from "./contract.ts";

/** For each call and each event of a version, a text that changes with its kind and its schemas. */
export type Shapes = Readonly<
  Record<"calls" | "events", readonly (readonly [name: string, shape: string])[]>
>;

/** Keywords of JSON Schema that describe a value without restricting it. */
const ANNOTATIONS = ["$schema", "$comment", "title", "description"];

/** A schema that gives no JSON Schema counts as none. */
export function shapesOf({ commands, queries, events }: Contract): Shapes {
  const callsOf = (kind: string, functions: Contract["commands"]): Shapes["calls"] =>
    Array.from(functions, ([name, { schema, resultSchema }]) => [
      name,
      `${kind} ${textOf(schema, "input")} ${textOf(resultSchema, "output")}`,
    ]);
  return {
    calls: [...callsOf("command", commands), ...callsOf("query", queries)],
    events: Array.from(events, ([type, schema]) => [type, textOf(schema, "output")]),
  };
}

/** The names that have the same shape in both versions. */
function alikeIn(before: Shapes, after: Shapes): NonNullable<Contract["alike"]> {
  const namesOf = (subject: keyof Shapes): Set<string> => {
    const old = new Map(before[subject]);
    return new Set(after[subject].filter(([name, shape]) => old.get(name) === shape).map(([name]) => name));
  };
  return { calls: namesOf("calls"), events: namesOf("events") };
}

/** Sets `alike` in each contract up to `newest` that is edited in place. */
export function matchContracts(
  newest: Contract | undefined,
  shapes: (contract: Contract) => Shapes = shapesOf,
): void {
  for (const contract of newest ? contractsUpTo(newest) : [])
    if (contract.isInPlace && contract.previous && (!contract.convertsData || contract.fromPrevious))
      contract.alike ??= alikeIn(shapes(contract.previous), shapes(contract));
}

/** A schema as a text, on which annotations and the order of members have no effect. */
function textOf(schema: StandardSchema | undefined, side: "input" | "output"): string {
  const compare = (one: string, other: string): number => (one < other ? -1 : 1);
  return JSON.stringify((schema && jsonSchemaOf(schema, side)) ?? null, (key, value: unknown) => {
    if (typeof value === "string" && ANNOTATIONS.includes(key)) return undefined;
    if (Array.isArray(value)) return key === "required" || key === "enum" ? value.toSorted(compare) : value;
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(Object.entries(value).sort(([one], [other]) => compare(one, other)));
  });
}
