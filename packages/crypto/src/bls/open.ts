import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { BlsBackend } from "./backend.ts";
import { openJavaScript } from "./javascript.ts";
import { openNative } from "./native.ts";

/** Receives the warning that the slow JavaScript back end is in use. */
export type Log = (line: string) => void;

/**
 * Opens the native back end, or the pure JavaScript one if the addon was not built. `choice`, by default the
 * environment variable DESTINY_BLS, forces "native" or "js". Throws {@link ConfigurationError} if the choice
 * is unknown or unavailable.
 */
export function openBls(log: Log, choice: string | undefined = process.env["DESTINY_BLS"]): BlsBackend {
  if (choice !== undefined && choice !== "" && choice !== "native" && choice !== "js") {
    throw new ConfigurationError(`DESTINY_BLS is "${choice}": set it to native or js, or leave it out`);
  }
  if (choice !== "js") {
    const native = openNative();
    if (!(native instanceof Error)) return native;
    if (choice === "native") {
      throw new ConfigurationError(
        `DESTINY_BLS=native, but the addon does not load: ${native.message}. Run npm ci`,
      );
    }
  }
  log(
    "BLS runs in pure JavaScript, some twenty times slower than the native addon: npm ci builds it, given a C compiler",
  );
  return openJavaScript();
}
