// Which uploads a service's commands take, by the schemas of their arguments.
import type { FunctionParts } from "../calling/checked-function.ts";
import { outlineOf } from "../values/declared/places.ts";
import type { UploadChecks } from "../values/declared/references.ts";
import { parameterAt } from "./founding.ts";

/** What an upload is checked against. In a guarded version, a command without a schema takes no attachment. */
export function uploadChecksOf(
  commands: ReadonlyMap<string, FunctionParts>,
  isGuarded: boolean,
): UploadChecks {
  const outlines = [...commands.values()]
    .filter(({ isInternal }) => isInternal !== true)
    .map(({ schema, run }) =>
      schema ? outlineOf(schema) : { places: [], isPartial: !isGuarded && parameterAt(run, 1) !== "none" },
    );
  const rules = outlines.flatMap(({ places }) =>
    places.flatMap(({ declaration }) => declaration.upload ?? []),
  );
  const uploads = [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()];
  const needsUploadKind = isGuarded && uploads.some(({ sealed }) => sealed !== undefined);
  return {
    ...(outlines.every(({ isPartial }) => !isPartial) && { uploads }),
    ...(needsUploadKind && { needsUploadKind }),
  };
}
