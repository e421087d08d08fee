import { type RegistrarOptions, TimedRegistrar } from "@destiny/gateway/registration/timed-registrar";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import type { UserRegistrar } from "../transport/clients/options.ts";

/** The client port's registrar, with this machine's clock and timers. */
export class Registrar extends TimedRegistrar implements UserRegistrar {
  constructor(options: RegistrarOptions) {
    super(options, REAL_TIMING, () => Date.now());
  }
}
