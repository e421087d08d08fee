import type { EpochNews } from "../../effects/effects.ts";
import { type Procedure, resultOf } from "../../kernel/procedure.ts";
import { encodeHandover } from "../../wire/members/handover.ts";
import type { LearnerRole } from "./learner.ts";
import type { DiskPorts, MachinePorts, Role, RunPorts, RunStart } from "./machine-ports.ts";

/**
 * Takes a machine from one epoch to the next (docs/design.md#epochs, steps 6 and 7), in the node and in the
 * campaigns. The class keeps no state, and every step can be repeated. So a start of the process completes
 * whatever a crash has interrupted.
 */
export class MachineSteps {
  readonly #ports: MachinePorts;

  constructor(ports: MachinePorts) {
    this.#ports = ports;
  }

  /** Handles an `epoch` effect of a run. */
  onNews(news: EpochNews, run: RunPorts): void {
    if (news.type === "change") run.onChange(news.pending);
    else if (news.type === "handover") run.queue(this.applyHandovers([encodeHandover(news.handover)]));
    else if (news.type === "leave") run.queue(this.#leave());
    else if (run.role === "joining") run.onCaughtUp();
    else run.queue(this.restart());
  }

  /** Saves verified handovers, and enters the epoch that they lead to. */
  *applyHandovers(handovers: readonly Uint8Array[]): Procedure {
    const isNewEpoch = yield* resultOf(this.#ports.saveHandovers(handovers));
    if (isNewEpoch) yield* this.restart();
  }

  /** Ends the present run, and starts a run in the current epoch, with the keys that are in force there. */
  *restart(): Procedure {
    const ports = this.#ports;
    yield ports.stopRun();
    if (ports.areNextKeysInForce()) {
      yield ports.closeDisk();
      yield ports.promoteNextKeys();
    }
    const ownEpoch = ports.loadOwnDescription();
    if (ownEpoch === null) ports.onUnnamed();
    else yield* this.enter(ownEpoch);
  }

  /**
   * Starts a run in the current epoch. `ownEpoch` is the newest epoch whose description names the machine.
   */
  *enter(ownEpoch: number): Procedure {
    const ports = this.#ports;
    const epoch = ports.currentEpoch();
    if (isNoLongerNeeded(ownEpoch, epoch)) return yield* this.#leave();
    const disk = yield* resultOf(ports.openDisk());
    const start = yield* ownEpoch === epoch
      ? enterAsMember(disk, epoch)
      : enterAsGuest(disk, ownEpoch > epoch);
    yield ports.startRun(start);
  }

  *#leave(): Procedure {
    yield this.#ports.stopRun();
    yield this.#ports.closeDisk();
    this.#ports.remove();
  }
}

/**
 * Whether a machine left before the previous epoch. No member needs to fetch the state from such a machine.
 */
export function isNoLongerNeeded(ownEpoch: number, currentEpoch: number): boolean {
  return ownEpoch < currentEpoch - 1;
}

/** The role of the `Learner` of a machine that runs no `Replica`. */
export function learnerRoleOf(role: Role): LearnerRole {
  return role === "fetching" ? "member" : role;
}

function* enterAsMember(disk: DiskPorts, epoch: number): Procedure<RunStart> {
  const signerAdvances = disk.signerEpoch() < epoch;
  const memory = disk.memoryOrigin(signerAdvances);
  // Record the signer before it advances. Otherwise, after a crash, an advanced signer beside the new epoch's
  // empty log would look like lost data.
  if (signerAdvances && !memory.lost) yield disk.confirmSigner();
  yield disk.advanceStore();
  yield disk.advanceSigner();
  return { role: disk.holdsState() ? "member" : "fetching", memory };
}

function* enterAsGuest(disk: DiskPorts, isJoining: boolean): Procedure<RunStart> {
  yield disk.advanceStore();
  return { role: isJoining ? "joining" : "leaving", memory: undefined };
}
