// What a schema demands, as data. Checking it takes a fraction of the time of a library's counted code.
import { countSize } from "../function-guard.ts";
import type { StandardSchema } from "../standard-schema.ts";
import { SIZE_STEPS } from "../work.ts";

/** The bounds of a number or a length. `min` and `max` are allowed, and `above` and `below` are not. */
export interface Bounds {
  min: number;
  max: number;
  above: number;
  below: number;
  isWhole: boolean;
}

/** A member of an object. */
export interface Member {
  readonly key: string;
  readonly constraint: Constraint;
  readonly isOptional: boolean;
}

/** Values that a schema accepts and leaves as they are. The schema may accept others too. */
export type Constraint =
  | { readonly kind: "any" }
  | { readonly kind: "number" | "text"; readonly bounds: Bounds }
  | { readonly kind: "listed"; readonly values: ReadonlySet<unknown> }
  | { readonly kind: "format"; readonly schema: StandardSchema }
  | { readonly kind: "nullable"; readonly inner: Constraint }
  | { readonly kind: "union" | "tuple"; readonly parts: readonly Constraint[] }
  | { readonly kind: "list"; readonly item: Constraint; readonly bounds: Bounds }
  | { readonly kind: "record"; readonly key: Constraint; readonly item: Constraint }
  | { readonly kind: "object"; readonly declared: readonly Member[]; readonly sorted: readonly Member[] };

const { charCodeAt } = String.prototype;

/** Whether a number or the length of a list is allowed. */
export function isWithin({ min, max, above, below, isWhole }: Bounds, value: number): boolean {
  return (
    value >= min &&
    value <= max &&
    value > above &&
    value < below &&
    (!isWhole || Number.isSafeInteger(value))
  );
}

/** True only if the length fits both in code units and in code points. */
export function hasLength({ min, max }: Bounds, text: string): boolean {
  const { length } = text;
  if (!(length >= min && length <= max)) return false;
  if (length >= 2 * min) return true;
  countSize(SIZE_STEPS.character * length);
  for (let at = 0; at < length; at += 1) if ((charCodeAt.call(text, at) & 0xf800) === 0xd800) return false;
  return true;
}

/** Whether one of Zod's own formats accepts the text as it is. */
export function hasFormat(schema: StandardSchema, text: string): boolean {
  const verdict = schema["~standard"].validate(text);
  if (!("then" in verdict)) return verdict.issues === undefined && verdict.value === text;
  verdict.then(undefined, () => undefined);
  return false;
}
