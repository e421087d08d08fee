// Lets Node run the sources: node --conditions=source --import ./tools/typescript-sources.mjs FILE.ts
import module from "node:module";
import { load } from "./typescript-hooks.mjs";

// Node 20 has only the hooks that run in a thread of their own, which are slower.
if (module.registerHooks === undefined) module.register("./typescript-hooks.mjs", import.meta.url);
else module.registerHooks({ load });
