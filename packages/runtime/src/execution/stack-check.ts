import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { HostLog } from "@destiny/system/host-log";
import { placeOf, type RealmParameters } from "../placement/placement.ts";
import { isInstance, type Program } from "../program/program.ts";
import { meter } from "../realm/metering/meter.ts";
import { whyStackIsSmall, widenStack } from "../realm/metering/stack-room.ts";

const TOO_SMALL = "the stack is too small for the service, because";
const CONSEQUENCES = "A replica would refuse to start, and this command ends if a call needs more stack.";

let usesSmallStack = false;

/** Enlarges the stack, or throws. On a small stack, a call within its limits would fail in this process alone. */
export function requireStack(): void {
  if (!widenStack()) throw new ConfigurationError(`${TOO_SMALL} ${whyStackIsSmall()}`);
}

/**
 * Enlarges the stack, or warns. A tool that is no replica may use a small stack, if it calls
 * {@link refuseAfterOverflow} before it trusts what the service has computed.
 */
export function requestStack(log: HostLog): void {
  if (widenStack() || usesSmallStack) return;
  usesSmallStack = true;
  log("warn", `warning: ${TOO_SMALL} ${whyStackIsSmall()}. ${CONSEQUENCES}`, {});
}

/** Throws if the service has overflowed a small stack, because its results may then differ from the replicas'. */
export function refuseAfterOverflow(): void {
  if (usesSmallStack && meter.hasOverflowed)
    throw new ConfigurationError(`a call has overflowed the stack: ${TOO_SMALL} ${whyStackIsSmall()}`);
}

/** Why {@link requireStack} would throw for a version; null if it would not, or is not needed. */
export function flawOfStack(version: Program, parameters?: RealmParameters): string | null {
  if (isInstance(version)) return null;
  const why = whyStackIsSmall();
  return why !== null && typeof placeOf(version, parameters) === "object" ? `${TOO_SMALL} ${why}` : null;
}
