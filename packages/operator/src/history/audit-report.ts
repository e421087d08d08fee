import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { BridgeCause } from "@destiny/node/genesis/older-data";
import { isSameService } from "@destiny/runtime/program/program";
import type { AuditProgress } from "./audit-pages.ts";
import type { AuditedChange, AuditedVersion } from "./audited-changes.ts";
import type { Finding } from "./finding.ts";
import type { LaterEpoch } from "./later-level.ts";

/** The result of an audit. The history is valid if `finding` and `unexecuted` are null. */
export interface AuditReport extends AuditProgress {
  /** Null if the folder has no intact genesis. */
  readonly cluster: {
    /** In hexadecimal, as in `client.json`. */
    readonly identity: string;
    /** Whether the auditor has named this cluster. */
    readonly isTrusted: boolean;
    readonly name: string;
    readonly protocol: string;
    readonly service: ServiceId | null;
  } | null;
  /** The last slot of the export's state, with which the audit began; 0 for the genesis. */
  readonly after: SequenceNumber;
  /** The changes of epoch that the folder proves, oldest first. */
  readonly changes: readonly AuditedChange[];
  /** The versions of the service that the audit has run, oldest first. */
  readonly versions: readonly AuditedVersion[];
  /** The last slot that the bridge has executed; null if no bridge has run. */
  readonly bridgedThrough: SequenceNumber | null;
  /** The certified slots that were not executed, because they need the bridge and none was given. */
  readonly unexecuted: UnexecutedSlots | null;
  /** The epoch before which the audit has ended, because this version lacks its feature level. */
  readonly later: LaterEpoch | null;
  /** The path of the export that the audit has written. */
  readonly state: string | null;
  readonly finding: Finding | null;
}

/** Slots whose certificates are verified, and whose results are not. */
export interface UnexecutedSlots {
  readonly first: SequenceNumber;
  readonly last: SequenceNumber;
  readonly causes: readonly BridgeCause[];
}

/** What the bridge reports of the slots that it has executed. */
export type BridgeReport = Omit<AuditReport, "bridgedThrough" | "unexecuted">;

/** A report without the cluster. */
export type AuditOutcome = Omit<AuditReport, "cluster">;

/** The outcome of an audit that has verified nothing. */
export const EMPTY_OUTCOME: AuditOutcome = {
  holdsThrough: 0,
  stateThrough: 0,
  commands: 0,
  checkpoints: 0,
  certificates: 0,
  after: 0,
  changes: [],
  versions: [],
  bridgedThrough: null,
  unexecuted: null,
  later: null,
  state: null,
  finding: null,
};

/** Joins the bridge's part of an audit and the `rest`, which has also verified the certificates of that part. */
export function joinParts(bridged: BridgeReport, rest: AuditOutcome): AuditOutcome {
  const versions = [...bridged.versions, ...rest.versions];
  return {
    ...rest,
    after: bridged.after,
    bridgedThrough: bridged.holdsThrough,
    commands: bridged.commands + rest.commands,
    checkpoints: bridged.checkpoints + rest.checkpoints,
    // The bridge has the words that the administrators saw, but none for the raise with which it ends.
    changes: rest.changes.map(
      (change, at) =>
        bridged.changes[at] ?? (change.after === rest.after ? { ...change, isExecuted: true } : change),
    ),
    versions: versions.filter((version, at) => !isSameService(version, versions[at - 1] ?? null)),
  };
}
