import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { toHex } from "@destiny/core/wire/hex";
import { administratorsOf, memberOf } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { isSameService } from "@destiny/runtime/program/program";
import { describeDifference } from "../changes/review/difference.ts";
import type { HistoryEpochs } from "./history-epochs.ts";

/**
 * Matches the placeholder address that `parseIdentity` gives to each replica. The address is removed from the
 * line that says that a replica leaves.
 */
const MADE_UP_ADDRESS = / at replica-\d+\.invalid:1/;

/** A change of epoch that a handover proves. */
export interface AuditedChange {
  /** The epoch that the change has begun. */
  readonly epoch: number;
  /** The last slot before that epoch. */
  readonly after: SequenceNumber;
  /**
   * What has changed, in the words that the administrators saw: a heading, and an indented line for each
   * difference.
   */
  readonly difference: readonly string[];
  /** The public keys of the administrators whose approvals are valid, in hexadecimal. */
  readonly approvedBy: readonly string[];
  /** How many administrators the ended epoch had, and how many had to approve. */
  readonly administrators: number;
  readonly threshold: number;
  /**
   * Whether the audit has executed the end of the epoch before, and has found the handover's slot and state.
   */
  readonly isExecuted: boolean;
}

/** A version of the service that an audit has run. */
export interface AuditedVersion extends ServiceId {
  /** The first epoch and the first slot for which the audit has run this version. */
  readonly epoch: number;
  readonly fromSlot: SequenceNumber;
}

/**
 * The versions of the service in the epochs from `first` to `last`. The audit began after the slot `after`.
 */
export function versionsIn(
  epochs: HistoryEpochs,
  { first, last, after }: Readonly<Record<"first" | "last" | "after", number>>,
): AuditedVersion[] {
  const versions: AuditedVersion[] = [];
  for (let epoch = first; epoch <= last; epoch += 1) {
    const { service, start } = epochs.at(epoch);
    if (service === undefined || isSameService(service, versions.at(-1) ?? null)) continue;
    versions.push({ ...service, epoch, fromSlot: Math.max(start?.slot ?? 0, after) + 1 });
  }
  return versions;
}

/**
 * Describes each change of epoch that the handovers prove, before any of a later feature level. `isExecuted`
 * tells whether the audit has executed the end of the epoch with a given number.
 */
export function changesOf(epochs: HistoryEpochs, isExecuted: (ended: number) => boolean): AuditedChange[] {
  return epochs.handovers
    .slice(0, epochs.all.length - 1)
    .map(({ slot, approved: { change, approvals } }, ended) => {
      const next = epochs.at(ended + 1);
      const before = ended === 0 ? withAddressesOf(next, epochs.at(0)) : epochs.at(ended);
      const { keys, threshold } = administratorsOf(before);
      const signers = new Set(approvals.filter(({ valid }) => valid === true).map(({ key }) => toHex(key)));
      const { epoch, serial } = change;
      const proposal = { cluster: toHex(clusterOf(next)), epoch, serial, next, approvals: [] };
      return {
        epoch,
        after: slot,
        difference: describeDifference(before, { ...proposal, required: change.required.map(toHex) }).map(
          (line) => line.replace(MADE_UP_ADDRESS, ""),
        ),
        approvedBy: keys.filter((key) => signers.has(key)),
        administrators: keys.length,
        threshold,
        isExecuted: isExecuted(ended),
      };
    });
}

/**
 * Copies the members' addresses from `next` into the genesis. A history's genesis has no addresses, and every
 * member would otherwise seem to have moved in the first change.
 */
function withAddressesOf(next: Genesis, genesis: Genesis): Genesis {
  const replicas = genesis.replicas.map((replica) => {
    const { mesh, client, http, status } =
      next.replicas.find((each) => memberOf(each) === memberOf(replica)) ?? replica;
    return { ...replica, mesh, client, http, status };
  });
  return { ...genesis, replicas };
}
