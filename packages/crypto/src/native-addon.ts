import { createRequire } from "node:module";

/** Returns the exports of native/addon.c, or the load error. Usually an error means an unbuilt addon. */
export function loadAddon<Addon>(): Addon | Error {
  try {
    return createRequire(import.meta.url)("../native/build/Release/destiny_bls.node") as Addon;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
