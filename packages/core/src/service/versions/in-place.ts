// A version that is edited in place names no `previous`. Replicas give it the built version before it, and clients do without.
import type { ServiceId } from "../interface/service.ts";
import { type Contract, contractOf } from "./contract.ts";
import type { InPlace, ServiceVersion } from "./versions.ts";

/** The members of a definition that concern earlier versions. */
interface Succeeding {
  readonly name: string;
  readonly version?: string | number;
  readonly rules?: unknown;
  readonly previous?: unknown;
  readonly fromPrevious?: unknown;
  readonly unversioned?: unknown;
}

const CONVERSIONS = ["convert", "convertEach", "repairEach"];

/** Undefined unless a definition is edited in place. `define` makes a version of a definition. */
export function inPlaceOf<Definition extends Succeeding>(
  definition: Definition,
  define: (definition: Definition) => ServiceVersion,
): InPlace | undefined {
  const { name, version, previous } = definition;
  const number = Number(version);
  const isLater = Number.isSafeInteger(number) && number > 1 && String(number) === String(version);
  if (previous !== undefined || !isLater) return undefined;
  const converts = CONVERSIONS.some((member) => isConversion(Reflect.get(definition, member), definition));
  return {
    follows: { name, version: String(number - 1) },
    converts,
    declared: definition,
    after(before) {
      const joined = before && define({ ...definition, previous: before });
      if (joined?.contract) Object.assign(joined.contract, { isInPlace: true, convertsData: converts });
      if (joined !== undefined) return joined;
      throw new TypeError(
        `version ${version} of ${name} follows a program that exports no version ${number - 1}`,
      );
    },
  };
}

/** A stored predecessor without `rules` may have `convertEach: {}`, and must not be taken for edited in place. */
function isConversion(member: unknown, { rules }: Succeeding): boolean {
  const isEmpty = typeof member === "object" && member !== null && Object.keys(member).length === 0;
  return member !== undefined && !(isEmpty && rules === undefined);
}

/** A definition without the members that convert stored data. */
export function withoutConversions<Definition extends object>(definition: Definition): Definition {
  const kept = Object.entries(definition).filter(([member]) => !CONVERSIONS.includes(member));
  return Object.fromEntries(kept) as Definition;
}

/** The contract of a version whose predecessor is known only by its id. Readers still convert that version's events. */
export function contractAfter(
  follows: ServiceId,
  own: Parameters<typeof contractOf>[0],
  { fromPrevious, unversioned }: Succeeding,
): Contract {
  const declared = {
    unversioned: unversioned === undefined ? undefined : String(unversioned) === own.version && own.version,
  };
  if (fromPrevious === undefined) return contractOf(own, declared);
  const contract = contractOf({ ...follows, commands: new Map(), queries: new Map(), events: new Map() }, {});
  const events = typeof fromPrevious === "object" ? { ...fromPrevious, calls: {} } : fromPrevious;
  return contractOf(own, { ...declared, previous: { contract }, fromPrevious: events });
}
