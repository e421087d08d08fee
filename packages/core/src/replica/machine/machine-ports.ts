import type { DeviceResult, Procedure } from "../../kernel/procedure.ts";
import type { ApprovedReconfiguration } from "../../wire/members/reconfiguration.ts";
import type { MemoryOrigin } from "../base/rollback-detection.ts";

/** What a machine does in its epoch. Only a `member` runs a `Replica`. The others run a `Learner`. */
export type Role = "member" | "fetching" | "joining" | "leaving";

/** How a run begins. A run is the life of one `Replica` or one `Learner`. */
export interface RunStart {
  readonly role: Role;
  /** Undefined for a machine that is no member of the epoch. */
  readonly memory: MemoryOrigin | undefined;
}

/** What a driver gives to `MachineSteps`. Each operation that writes is durable when it has ended. */
export interface MachinePorts {
  /** The newest epoch that the saved handovers lead to. */
  currentEpoch(): number;
  /** Saves verified handovers. Returns whether one of them was new. */
  saveHandovers(handovers: readonly Uint8Array[]): boolean;
  /** Whether the machine has prepared new keys, and a saved handover names them. */
  areNextKeysInForce(): boolean;
  /** Puts the new keys and their signer in the place of the former ones. */
  promoteNextKeys(): void;
  /** Opens the store and the signer, unless they are open. */
  openDisk(): DeviceResult<DiskPorts>;
  closeDisk(): DeviceResult;
  startRun(start: RunStart): DeviceResult;
  /** Stops the present run, if there is one. */
  stopRun(): DeviceResult;
  /**
   * Loads the newest description that names the machine's keys, and returns its epoch; null if there is none.
   * For a joining machine, that is the description of a pending change.
   */
  loadOwnDescription(): number | null;
  /** Called if no description names the machine. The machine waits for a change that does. */
  onUnnamed(): void;
  /** Deletes the machine's keys, and ends its process. */
  remove(): void;
}

/** A machine's open store and signer. The operations on the signer are called only for a member. */
export interface DiskPorts {
  signerEpoch(): number;
  /** The result of `memoryOriginOf` for this store and signer. */
  memoryOrigin(signerAdvances: boolean): MemoryOrigin;
  /** Records beside the store that it has served with this signer. */
  confirmSigner(): DeviceResult;
  /** If the store is in an earlier epoch, deletes its log and relabels its newest checkpoint as slot 0. */
  advanceStore(): DeviceResult;
  /** Binds the signer to the current epoch, if it is in an earlier one. Fails if it is in a later one. */
  advanceSigner(): DeviceResult;
  /** The result of `holdsState` for the newest checkpoint. */
  holdsState(): boolean;
}

/** The run from which news comes. */
export interface RunPorts {
  readonly role: Role;
  /** Called when a change becomes pending, or with null when it is cancelled. */
  onChange(pending: ApprovedReconfiguration | null): void;
  /** Called when a joining machine has the state, and so may say that it is ready. */
  onCaughtUp(): void;
  /** Runs steps after the present event and after all earlier steps, unless this run has ended by then. */
  queue(steps: Procedure): void;
}
