import { setFlagsFromString } from "node:v8";

/**
 * From Node 24 on, `**` and `Math.pow` call the C library, whose last bits differ from those of earlier
 * versions and between systems. This option of V8 selects the earlier implementation.
 */
export const PORTABLE_POWERS_OPTION = "--no-use-std-math-pow";

let isPortable = process.execArgv.includes(PORTABLE_POWERS_OPTION);
let mayChange = true;

/**
 * Thrown in a process that needs portable powers, and has loaded its service without them. The constants of
 * the service's module would differ from those of a replica that starts later.
 */
class RestartNeeded extends Error {
  override readonly name = "RestartNeeded";

  constructor() {
    super(
      `the replica must start again with the option ${PORTABLE_POWERS_OPTION} of Node, and does so by itself`,
    );
  }
}

let isRestartNeeded = false;

/**
 * Makes this process compute powers as Node 20 and 22 do. Throws {@link RestartNeeded} after
 * {@link fixPowers}.
 */
export function usePortablePowers(): void {
  if (isPortable) return;
  isRestartNeeded = !mayChange;
  if (isRestartNeeded) throw new RestartNeeded();
  setFlagsFromString(PORTABLE_POWERS_OPTION);
  isPortable = true;
}

/**
 * Says that a replica has loaded its service. Returns a function that tells whether {@link RestartNeeded} was
 * thrown.
 */
export function fixPowers(): () => boolean {
  mayChange = false;
  return () => isRestartNeeded;
}
