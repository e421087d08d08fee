// biome-ignore-all lint/performance/noBarrelFile: this is the only file that imports `released`.

import { Behaviour } from "./behaviour.ts";
import { EarlierBehaviour } from "./released/earlier-behaviour.ts";
import type { StateRules } from "./storage/held-state.ts";

// A collection that earlier rules have stored keeps these records until background steps have moved it.
export type { NodeRecords, OpenRecords } from "./released/hashed-index/index-nodes.ts";
export { KeyIndex } from "./released/hashed-index/key-index.ts";
export { narrowClass } from "./released/narrow-class.ts";

/** How a version with these rules behaves. */
export function behaviourOf(rules: StateRules): Behaviour {
  return new (rules.currentRules ? Behaviour : EarlierBehaviour)(rules);
}
