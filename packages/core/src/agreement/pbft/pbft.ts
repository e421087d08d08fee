import { checkOptionNames, type OptionNames } from "../../kernel/options.ts";
import type { AgreementProtocol } from "../agreement.ts";
import { UNTRUSTED_TIMER_NAMES } from "../shared/timers.ts";
import { UntrustedInstance } from "../shared/untrusted/untrusted-instance.ts";
import { type Authentication, checks } from "./checks.ts";
import { PBFT_MESSAGES } from "./codec.ts";
import { NormalCase } from "./normal-case.ts";
import { Slot } from "./slot.ts";

/** Selects how PBFT's messages are authenticated. */
export interface PbftOptions {
  readonly authentication: Authentication;
}

/** PBFT as an agreement protocol: Byzantine faults, n > 3f, a proposal and two all-to-all votes (pbft.md). */
export function pbft(options: PbftOptions): AgreementProtocol {
  checkOptionNames(options, { authentication: true } satisfies OptionNames<PbftOptions>);
  const { authentication } = options;
  return {
    name: authentication === "mac" ? "pbft" : "pbft-signed",
    messages: PBFT_MESSAGES,
    timerNames: UNTRUSTED_TIMER_NAMES,
    create: (context) =>
      new UntrustedInstance({
        context,
        makeSlot: (seq) => new Slot(seq, authentication === "signature"),
        // One peer's report of a decision proves nothing, so catch-up asks f + 1 peers at once (pbft.md 10.4
        // and 12.5).
        witnesses: context.faults.oneCorrect,
        phaseOf: (enclosing) => new NormalCase(authentication, enclosing),
      }),
    checks: (address, message) => checks(authentication, address, message),
  };
}
