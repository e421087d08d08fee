import { openHexSeed } from "@destiny/crypto/signatures/hex-keys";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { hasHistory, slotsBeforeHistory } from "../../genesis/recorded-history.ts";
import { configuredLogLimits } from "../../observability/disk-space.ts";
import type { AuditLog, Hole } from "../../store/audit/audit-log.ts";
import type { Store } from "../../store/store.ts";
import type { HostOptions } from "../setup/host-options.ts";
import { fetchSlots } from "./fetch-slots.ts";
import { BACKFILL_BYTES_MAX, BACKFILL_SLOTS_MAX } from "./slot-list.ts";

/**
 * Gets the last slots of the ended epoch for a member that has fetched their state instead of executing them.
 * f + 1 present members must have a slot to certify it for a follower, and those that have executed the end
 * of an epoch may be leaving.
 */
export class Backfill {
  readonly #options: Pick<HostOptions, "log" | "openSocket"> & { readonly stopping: AbortSignal };
  /** The epoch at whose start the log was last examined. */
  #epoch = 0;

  constructor(options: Pick<HostOptions, "log" | "openSocket"> & { readonly stopping: AbortSignal }) {
    this.#options = options;
  }

  /**
   * To be called before a member begins to work in an epoch. Resolves when the former members are no longer
   * needed, after three seconds at most; the records may arrive later.
   */
  async begin({ genesis, epochs, limits, secrets }: ReplicaConfiguration, store: Store): Promise<void> {
    const { epoch = 0, start } = genesis;
    const ended = epochs[epoch - 1];
    if (epoch <= this.#epoch || ended === undefined || start === undefined || !hasHistory(ended)) return;
    this.#epoch = epoch;
    const log = store.openAuditLog(limits.auditBytesMax, start.slot);
    const { audit } = configuredLogLimits({ genesis, limits });
    if (audit === 0 || ended.parameters.retention?.audit === 0) return;
    // A member that restarts long after the epoch's start has no follower to help.
    if (log.end - start.slot > BACKFILL_SLOTS_MAX) return;
    const hole = holeNear(log, start.slot, Math.min(BACKFILL_BYTES_MAX, audit / 2));
    if (hole === null || hole.last <= slotsBeforeHistory(epochs)) return;
    const hostKey = openHexSeed(secrets.hostSeed);
    const { stopping: signal, openSocket } = this.#options;
    await new Promise<void>((onAgreed, reject) => {
      const fetching = fetchSlots({ ended, hole, hostKey, signal, openSocket, onAgreed });
      fetching.then((fetched) => {
        if (fetched === null) return;
        log.fill(fetched.first, fetched.records);
        this.#options.log("info", "fetched the history of the ended epoch", {
          from: fetched.first,
          to: hole.last,
        });
      }, reject);
    });
  }
}

/**
 * The newest hole at or before a slot; null if the log has enough slots or `bytesMax` bytes after that hole.
 */
function holeNear(log: AuditLog, slot: number, bytesMax: number): Hole | null {
  const extents = log.extentsBackFrom(slot);
  for (let count = 0, bytes = 0; count < BACKFILL_SLOTS_MAX && bytes < bytesMax; count += 1) {
    const next = extents.next();
    if (next.done === true) return next.value;
    bytes += next.value.length;
  }
  return null;
}
