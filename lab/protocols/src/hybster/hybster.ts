import type { AgreementProtocol } from "@destiny/core/agreement/agreement";
import { TRUSTED_TIMER_NAMES } from "@destiny/core/agreement/shared/timers";
import type { PhaseFactory } from "@destiny/core/agreement/shared/trusted/phase";
import { TrustedInstance } from "@destiny/core/agreement/shared/trusted/trusted-instance";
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
