import type { AgreementProtocol } from "@destiny/core/agreement/agreement";
import { UNTRUSTED_TIMER_NAMES } from "@destiny/core/agreement/shared/timers";
import { UntrustedInstance } from "@destiny/core/agreement/shared/untrusted/untrusted-instance";
import { checks } from "./checks.ts";
import { SBFT_MESSAGES } from "./codec.ts";
import { NormalCase } from "./normal-case.ts";
import { Slot } from "./slot.ts";

/**
 * SBFT as an agreement protocol: Byzantine faults and n > 3f + 2c. Collectors combine the votes, on a fast
 * path with n − c votes or on a slow path with two rounds of a quorum's votes (sbft.md).
 */
export const sbft: AgreementProtocol = {
  name: "sbft",
  messages: SBFT_MESSAGES,
  timerNames: UNTRUSTED_TIMER_NAMES,
  create: (context) =>
    new UntrustedInstance({
      context,
      makeSlot: (seq) => new Slot(seq),
      // A certificate proves a decision by itself, so one peer suffices.
      witnesses: 1,
      phaseOf: (enclosing) => new NormalCase(enclosing),
    }),
  checks,
};
