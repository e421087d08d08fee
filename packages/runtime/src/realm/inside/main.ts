// biome-ignore-all lint/performance: the script exports all that a `Realm` calls.
// The code that runs inside a realm. tools/bundle-realm.mjs makes one script of it, with the modules that it imports.

import { forgetLastMatch } from "./patterns/last-match.ts";

export { prepareRealm } from "./built-ins.ts";
export { listedModule } from "./listed/node-parts.ts";
export * from "./packages.ts";

const STACK_FRAMES = 10;

/** Resets what an earlier call may have left, perhaps at this replica alone: `RegExp.$1`, and the depth of stacks. */
export function forgetLastCall(): void {
  forgetLastMatch();
  Error.stackTraceLimit = STACK_FRAMES;
}
