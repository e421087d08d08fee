import type { DeviceResult } from "@destiny/core/kernel/procedure";
import type { Binding } from "../counters/binding.ts";
import type { CounterLog } from "../counters/logged-counters.ts";
import type { ThreshSignState } from "../counters/threshsign.ts";

/** The replica's log, as its embedded signer uses it. */
export interface SignerLog extends CounterLog {
  readonly epoch: number;
  /** Identifies the log. A log that replaces a lost one has a higher number. */
  readonly run: number;
  readonly durablePosition: number;
  /** The position of the newest record that something waits for. */
  readonly urgentPosition: number;
  /** The position of the newest record. */
  barrier(): number;
  whenDurable(position: number): DeviceResult;
  /** Drops the records of earlier epochs, durably. */
  beginEpoch(epoch: number): DeviceResult;
}

/** The content of the rollback guard: the log's durable position, and the newest entry of each counter. */
export interface LogGuard {
  readonly run: number;
  readonly position: number;
  readonly entries: readonly Uint8Array[];
}

/** What an embedded signer stores outside the log (packages/signer/README.md). */
export interface SignerFolder {
  /** Names the folder in errors. */
  readonly directory: string;
  /** The counters of the journal, if the signer has never run embedded. */
  readonly journal: ThreshSignState | null;
  /** The binding of the signer's last advance, if there was one. */
  readonly binding: Binding | undefined;
  /** The run of the log that last had the signer's counters. */
  readonly run: number | undefined;
  /** The oldest epoch whose counters may move. */
  readonly minimumEpoch: number;
  /** The newest entry of each counter; null if a power failure may have lost some of them. */
  readonly guardedEntries: readonly Uint8Array[] | null;
  /** Records durably that the signer runs, and that the log of this guard has its counters. */
  start(guard: LogGuard, minimumEpoch: number): void;
  /** Records a new binding durably. */
  advance(binding: Binding): void;
  /** Overwrites the guard without a sync. */
  note(guard: LogGuard): void;
}
