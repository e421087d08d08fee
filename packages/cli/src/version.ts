import { createRequire } from "node:module";

/** The version of this package, from its `package.json`. All packages have the same version. */
export const VERSION: string = (createRequire(import.meta.url)("../package.json") as { version: string })
  .version;
