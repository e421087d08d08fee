// No replica can read what is sealed, so no check of the data shows whether a new version still opens it.
import { outlineOf } from "../values/declared/places.ts";
import type { StandardSchema } from "../values/standard-schema.ts";
import type { Contract } from "./contract.ts";
import { rulesIn, type StoredForm } from "./conversion.ts";
import type { SealedShape } from "./versions.ts";

/** The sealed values and attachments in a version's calls, events and collections. */
export function sealedShapesOf({ commands, queries, events }: Contract, form: StoredForm): SealedShape[] {
  const schemas = new Set<StandardSchema | undefined>([
    ...[...commands.values(), ...queries.values()].flatMap((each) => [each.schema, each.resultSchema]),
    ...events.values(),
    ...Array.from(rulesIn(form).values(), ({ schema }) => schema),
  ]);
  const places = [...schemas].flatMap((schema) => (schema ? outlineOf(schema).places : []));
  return [...new Set(places.map(({ declaration }) => declaration))].flatMap(
    ({ kind, sealed }): SealedShape[] => {
      if (sealed === undefined) return [];
      const { name, content } = sealed;
      if (kind === "attachment") return [{ kind, name, content: undefined }];
      // A grant has no schema of its content.
      return content === undefined ? [] : [{ kind: "value", name, content }];
    },
  );
}
