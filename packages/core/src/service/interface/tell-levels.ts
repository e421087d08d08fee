import type { Json } from "../values/canonical-json.ts";
import type { PagedState } from "./service.ts";
import type { ServiceLevels } from "./service-rules.ts";

/** The arguments of `setFeatureLevel` that say where the state comes from. */
export interface StateOrigin {
  readonly founding?: Json | undefined;
  readonly continues?: boolean | undefined;
}

/** Calls a state's `setFeatureLevel` with all parameters on which its rules depend. */
export function tellLevels(
  state: PagedState,
  levels: ServiceLevels,
  { founding, continues }: StateOrigin,
): void {
  state.setFeatureLevel?.(
    levels.featureLevel ?? 1,
    founding,
    continues,
    levels.serviceLevel,
    levels.realmLevel,
  );
}
