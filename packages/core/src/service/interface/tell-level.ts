import { type Level, rulesOf } from "../../kernel/rules.ts";
import type { Json } from "../values/canonical-json.ts";
import type { PagedState } from "./service.ts";

/** The arguments of `setFeatureLevel` that say where the state comes from. */
export interface StateOrigin {
  readonly founding?: Json | undefined;
  readonly continues?: boolean | undefined;
}

/** Calls a state's `setFeatureLevel` with the level of an epoch's parameters. */
export function tellLevel(state: PagedState, parameters: Level, { founding, continues }: StateOrigin): void {
  state.setFeatureLevel?.(rulesOf(parameters).level, founding, continues);
}
