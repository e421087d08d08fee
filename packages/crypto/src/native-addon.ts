import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

/** Returns the exports of native/addon.c, or the load error. Usually an error means an unbuilt addon. */
export function loadAddon<Addon>(): Addon | Error {
  try {
    return createRequire(import.meta.url)(addonPath()) as Addon;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/**
 * Whether the addon loads on this machine. Without it, Ed25519 verification is about 4 times slower, and BLS
 * 20 times.
 */
export function hasAddon(): boolean {
  isLoadable ??= !(loadAddon() instanceof Error);
  return isLoadable;
}

let isLoadable: boolean | undefined;

/** The path of the compiled addon. */
export function addonPath(): string {
  return fileURLToPath(new URL("../native/build/Release/destiny_bls.node", import.meta.url));
}

/** The path of the script that compiles the addon. */
export function addonBuilder(): string {
  return fileURLToPath(new URL("../native/build.mjs", import.meta.url));
}
