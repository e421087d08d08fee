import { setImmediate } from "node:timers/promises";
import { requestCheck } from "@destiny/core/wire/clients/client-checks";
import type { Request } from "@destiny/core/wire/clients/request";
import { approvalChecks, reconfigurationOf } from "@destiny/core/wire/members/reconfiguration";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { andThen, type MaybePromise } from "@destiny/system/time/maybe-promise";
import { Phase, TurnTask } from "@destiny/system/time/turn";
import type { Verifier } from "./verifier.ts";

/**
 * Verifies clients' requests, and delivers those of one turn of the event loop together, in the order of
 * their verdicts. The replica then considers a proposal once for all of them. The delivery precedes the
 * turn's sync of the log, so a lone request loses no time.
 */
export class RequestIntake {
  readonly #verifier: Verifier;
  readonly #delivery: TurnTask;
  readonly #verified: Request[] = [];
  #lastVerdict: MaybePromise<boolean> = true;

  constructor(verifier: Verifier, deliver: (requests: readonly Request[]) => void) {
    this.#verifier = verifier;
    this.#delivery = new TurnTask(Phase.Input, () => deliver(this.#verified.splice(0)));
  }

  /**
   * Returns whether the request's signature is valid. A forged request is delivered too, so that the replica
   * refuses it.
   */
  submit(request: Request): MaybePromise<boolean> {
    const check = requestCheck(request);
    this.#lastVerdict = andThen(this.#verifier.verifyRequest(check), (isSigned) => {
      applyVerdicts([check], [isSigned]);
      // A coordinator does not verify its own batch again.
      const change = isSigned && request.mayBeControl ? reconfigurationOf(request) : null;
      if (change === null) return this.#enqueue(request);
      const approvals = approvalChecks(change);
      return andThen(this.#verifier.verifyClients(approvals), (approved) => {
        applyVerdicts(approvals, approved);
        return this.#enqueue(request);
      });
    });
    return this.#lastVerdict;
  }

  /** Resolves when the request that was submitted last has been delivered. */
  async drained(): Promise<void> {
    await this.#lastVerdict;
    const last = this.#verified.at(-1);
    while (last !== undefined && this.#verified.includes(last)) await setImmediate();
  }

  #enqueue(request: Request): boolean {
    if (this.#verified.push(request) === 1) this.#delivery.schedule();
    return request.valid === true;
  }
}
