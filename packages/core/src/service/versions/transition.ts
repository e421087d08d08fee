/** What the author says of the stored values of one sealed name, which no replica can check. */
export type OldSealed = "fits" | "abandoned";

/** What a definition says about the version before it. All of it is wrong if it is left in a later version. */
export interface Transition {
  /** The member `convertsFrom`. */
  readonly from: string | undefined;
  /** The places that speak of the version before, such as `convert` and `convertEach.prices`. */
  readonly members: readonly string[];
  readonly oldSealed: ReadonlyMap<string, OldSealed>;
}

/** The members of a definition that make its {@link Transition}. */
export const TRANSITION_MEMBERS = [
  "convert",
  "convertEach",
  "repairEach",
  "fromPrevious",
  "oldSealed",
] as const;

type Declared = { readonly name: string } & {
  readonly [Member in "convertsFrom" | (typeof TRANSITION_MEMBERS)[number]]?: unknown;
};

/** Throws a TypeError for a member of the wrong type. */
export function transitionOf(definition: Declared): Transition {
  const { name, convertsFrom, oldSealed = {} } = definition;
  if (!["undefined", "string", "number"].includes(typeof convertsFrom))
    throw new TypeError(`convertsFrom of ${name} must be the version before, such as 1`);
  const statements = isRecord(oldSealed) ? Object.entries(oldSealed) : undefined;
  if (!statements?.every(([, said]) => said === "fits" || said === "abandoned"))
    throw new TypeError(
      `oldSealed of ${name} takes "fits" or "abandoned" for each name, such as { price: "fits" }`,
    );
  return {
    from: convertsFrom === undefined ? undefined : String(convertsFrom),
    members: TRANSITION_MEMBERS.flatMap((member) => placesIn(member, definition[member])),
    oldSealed: new Map(statements as [string, OldSealed][]),
  };
}

function placesIn(member: string, value: unknown): string[] {
  if (value === undefined) return [];
  if (member === "fromPrevious" || !isRecord(value)) return [member];
  return Object.keys(value).map((key) => `${member}.${key}`);
}

function isRecord(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
