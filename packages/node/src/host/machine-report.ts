import { createRequire } from "node:module";
import type { MachineReport, PendingReport, ReadmittedSigner } from "@destiny/client/epochs/epoch-messages";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { Readiness } from "@destiny/core/replica/state/members/epoch-state";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { toHex } from "@destiny/core/wire/hex";
import {
  type ApprovedReconfiguration,
  encodeReconfiguration,
} from "@destiny/core/wire/members/reconfiguration";
import type { Admitted } from "@destiny/core/wire/members/roster";
import type { Genesis } from "../genesis/genesis.ts";
import { isHistoryClosed } from "../genesis/history-readers.ts";
import { HIDDEN_CAUSE, TRIAL_FAILED } from "../versions/version-errors.ts";
import type { EpochRun } from "./epoch-run.ts";
import { coreStatusOf } from "./run-status.ts";

/** The version of Destiny. All its packages have the same version, so this package's is used. */
const { version } = createRequire(import.meta.url)("../../package.json") as { version: string };

/** What a machine reports in every role. */
export interface MachineFacts {
  readonly hostKey: string;
  readonly role: MachineReport["role"];
  readonly epoch: Genesis;
  readonly services: readonly ServiceId[];
}

/** The report of a machine that runs neither a replica nor a learner at the moment. */
export function idleReportOf({ hostKey, role, epoch, services }: MachineFacts): MachineReport {
  return {
    hostKey,
    role,
    epoch: epoch.epoch ?? 0,
    serial: 0,
    pending: null,
    unready: null,
    failure: null,
    fetched: null,
    isStable: false,
    standbyKey: null,
    engine: { version, featureLevel: NEWEST_FEATURE_LEVEL },
    services: services.map(({ name, version: own }) => ({ name, version: own })),
    signers: epoch.replicas.map(() => null),
    addresses: epoch.replicas.map(({ mesh, client, http, status }) => ({ mesh, client, http, status })),
  };
}

/** The report of a machine that runs a replica or a learner. */
export function reportOf(
  run: EpochRun,
  follower: { readonly pending: ApprovedReconfiguration | null; readonly unready: string | null },
): MachineReport {
  const { configuration, role, epoch, roster, standbyKey } = run;
  const { services } = run.shared;
  const { epoch: own, transfer, stable } = coreStatusOf(run);
  const pending = role === "member" ? own.pending : follower.pending;
  const isOpen = role === "member" && pending !== null && own.finalSlot === null && !transfer;
  return {
    ...idleReportOf({ hostKey: configuration.self.hostKey, role, epoch, services: services.versions }),
    ...services.digests,
    ...services.places,
    serial: pending?.change.serial ?? own.serial,
    pending: pending && pendingReportOf(pending, own.pending?.readiness),
    ...publicCausesOf(epoch, {
      unready: (isOpen ? services.current?.preparation.obstacle : null) ?? follower.unready,
      failure: role === "member" ? services.failure : null,
    }),
    fetched: transfer && transfer.pagesDone / Math.max(1, transfer.pages),
    isStable: stable > 0,
    isHttpOpen: configuration.gatewayAccess === "anybody",
    signers: epoch.replicas.map(({ id }) => reportOfSigner(roster.of(id)?.identities.at(-1))),
    standbyKey,
  };
}

type Causes = Pick<MachineReport, "unready" | "failure">;

/** Anybody can read a report, and the errors of a conversion quote entries. A closed history leaves them to its readers. */
export function publicCausesOf(epoch: Pick<Genesis, "history">, { unready, failure }: Causes): Causes {
  if (!isHistoryClosed(epoch)) return { unready, failure };
  return {
    unready: unready?.startsWith(TRIAL_FAILED) ? TRIAL_FAILED + HIDDEN_CAUSE : unready,
    failure: failure && HIDDEN_CAUSE,
  };
}

/**
 * The report of a pending change. `readiness` has one entry for each required machine, and is absent if this
 * machine does not execute commands.
 */
export function pendingReportOf(
  approved: ApprovedReconfiguration,
  readiness: readonly Readiness[] = [],
): PendingReport {
  const keysWith = (wanted: Readiness): string[] =>
    approved.change.required.filter((_, place) => readiness[place] === wanted).map(toHex);
  return {
    change: Buffer.from(encodeReconfiguration(approved)).toString("base64"),
    digest: toHex(approved.digest),
    ready: keysWith(Readiness.Ready),
    readmitted: keysWith(Readiness.Readmitted),
  };
}

function reportOfSigner(admitted: Admitted | undefined): ReadmittedSigner | null {
  if (admitted === undefined) return null;
  const { bootEpoch, identityKey, shareKey, shareProof } = admitted;
  return {
    bootEpoch,
    identityKey: toHex(identityKey),
    shareKey: toHex(shareKey),
    shareProof: toHex(shareProof),
  };
}
