import { jsonSchemaOf, type StandardSchema } from "@destiny/core/service/values/standard-schema";
import type { SealedShape, ServiceVersion } from "@destiny/core/service/versions/versions";
import { widens } from "./widening.ts";

/** A sentence for each sealed name whose stored values `next` may be unable to open, unless its `oldSealed` has the name. */
export function flawsOfSealed(running: ServiceVersion, next: ServiceVersion): string[] {
  const before = (running.sealedShapes?.() ?? []).filter(({ name }) => !next.transition?.oldSealed.has(name));
  const after = before.length === 0 ? [] : (next.sealedShapes?.() ?? []);
  return [...new Set(before.flatMap((old) => flawOf(old, after) ?? []))];
}

function flawOf({ kind, name, content }: SealedShape, after: readonly SealedShape[]): string | null {
  const subject = `the sealed ${kind} "${name}"`;
  const key = /^[a-z_$][\w$]*$/i.test(name) ? name : JSON.stringify(name);
  const override = `write oldSealed: { ${key}: "fits" } if all stored values still open, or "abandoned" if they need not`;
  // Several declarations may have one name.
  const successors = after.filter((each) => each.kind === kind && each.name === name);
  if (successors.length === 0)
    return `${subject} is no longer declared, and what is stored opens only under that name: keep the declaration, or ${override}`;
  const verdicts = successors.map((each) => takesAll(each.content, content));
  if (verdicts.includes(true)) return null;
  if (verdicts.includes(undefined))
    return `the content of ${subject} has no JSON Schema, so its versions cannot be compared: use a schema that gives one, or ${override}`;
  return (
    `the schema of ${subject} may refuse or drop parts of stored values, which no conversion reaches: ` +
    `keep all members and make new ones optional, or use a union with the earlier schema, or ${override}`
  );
}

/** Undefined if the schemas cannot be compared. */
function takesAll(next: StandardSchema | undefined, old: StandardSchema | undefined): boolean | undefined {
  if (next === old) return true;
  const [after, before] = [next, old].map((schema) => schema && jsonSchemaOf(schema, "input"));
  return after && before && widens(before, after);
}

/** What a version's `oldSealed` says, for those who approve it. */
export function describeOldSealed({ transition }: ServiceVersion): string[] {
  return Array.from(transition?.oldSealed ?? [], ([name, said]) =>
    said === "fits"
      ? `relies on its author's word that the stored sealed values "${name}" still open`
      : `abandons the stored sealed values "${name}", which may no longer open`,
  );
}
