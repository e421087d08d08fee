// Makes a coordinator propose each round of the clients as one batch, whatever the speed of the machine.
import { BatchPacer } from "@destiny/core/effects/batch-pacer";
import { CreditPool } from "@destiny/core/replica/intake/admission-control/credit-pool";
import { RequestQueue } from "@destiny/core/replica/intake/request-queue";

/** A round with fewer commands than stated, such as one with reads, ends when none has arrived for this long. */
const QUIET_MILLIS = 250;

let commandsOfRound = 1;
let missing = 0;
let arrivedAt = 0;

/** States how many commands the clients send before they wait for answers. */
export function expectRoundsOf(commands) {
  commandsOfRound = commands;
  missing = 0;
}

// On a slow machine admission control would have fewer credits than a round has requests.
Object.defineProperty(CreditPool.prototype, "isFull", { get: () => false });

const { add } = RequestQueue.prototype;
RequestQueue.prototype.add = function (request, ours) {
  const outcome = add.call(this, request, ours);
  // The replicas' readings of their clocks are requests too, but belong to no round.
  if (outcome === "taken" && ours && !request.mayBeControl) {
    missing = (missing > 0 ? missing : commandsOfRound) - request.count;
    arrivedAt = performance.now();
  }
  return outcome;
};

const { ready } = BatchPacer.prototype;
BatchPacer.prototype.ready = function (waiting) {
  // The O-primary has a pacer too, but no admission control, so no crowd waits there.
  if (waiting.isCrowd === undefined || waiting.count === 0) return ready.call(this, waiting);
  if (missing > 0 && performance.now() - arrivedAt > QUIET_MILLIS) missing = 0;
  const full = waiting.full || missing <= 0;
  return ready.call(this, { ...waiting, full, held: waiting.held || !full });
};
