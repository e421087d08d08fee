import { rulesIn } from "../versions/conversion.ts";
import { TRANSITION_MEMBERS } from "../versions/transition.ts";
import type { AnyDefinition } from "./define-service.ts";

/** The definition of the version that `revertTo` makes from an earlier one. Throws a TypeError. */
export function revertedDefinition(
  definition: AnyDefinition | undefined,
  reversion: Partial<AnyDefinition> & { convertEach?: unknown; repairEach?: unknown },
): AnyDefinition {
  const { version, previous, convertsFrom, unversioned } = reversion;
  if (definition === undefined) throw new TypeError("revertTo takes what defineService returns");
  if (version === undefined || previous === undefined)
    throw new TypeError('revertTo needs version and previous, such as { version: "3", previous: v2 }');
  const form = previous.succession?.form;
  const kept =
    form?.kind === "collections"
      ? form.names.map((name) => [name, { keptKeyType: rulesIn(form).get(name)?.keyType }])
      : [];
  const collections = "collections" in definition && {
    collections: { ...Object.fromEntries(kept), ...definition.collections },
  };
  const transition = Object.fromEntries(TRANSITION_MEMBERS.map((member) => [member, reversion[member]]));
  return {
    ...definition,
    ...collections,
    ...transition,
    version,
    previous,
    convertsFrom,
    unversioned,
  } as never;
}
