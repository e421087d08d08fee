import type { AgreementProtocol } from "../agreement.ts";
import { TRUSTED_TIMER_NAMES } from "../shared/timers.ts";
import type { PhaseFactory } from "../shared/trusted/phase.ts";
import { TrustedInstance } from "../shared/trusted/trusted-instance.ts";
import { checks } from "./checks.ts";
import { HYBSTER_MESSAGES } from "./codec.ts";
import { CommitPhase } from "./commit-phase.ts";
import type { Slot } from "./slot.ts";

const createPhase: PhaseFactory<Slot> = (context, position) => new CommitPhase(context, position);

/**
 * The Hybster protocol: hybrid fault model, trusted counters, two phases, all-to-all Commits (hybster.md).
 */
export const hybster: AgreementProtocol = {
  name: "hybster",
  messages: HYBSTER_MESSAGES,
  timerNames: TRUSTED_TIMER_NAMES,
  create: (context) => new TrustedInstance<Slot>(context, createPhase),
  checks,
};
