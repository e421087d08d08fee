import { Replica, type ReplicaStatus } from "@destiny/core/replica/replica";
import { faultsOfGenesis } from "../genesis/check-genesis.ts";
import { epochOf } from "../genesis/epoch.ts";
import { epochReportOf, fromGenesis } from "../observability/epoch-facts.ts";
import { gateStatusOf } from "../observability/gate-status.ts";
import { limitOf, linkReportOf } from "../observability/link-report.ts";
import type { NodeStatus } from "../observability/node-status.ts";
import type { ClientServerStatistics } from "../transport/clients/options.ts";
import { newTraffic } from "../transport/clients/traffic.ts";
import type { EpochRun } from "./epoch-run.ts";

const EMPTY_CLIENT_STATISTICS: ClientServerStatistics = {
  connections: 0,
  clients: 0,
  underWayBytes: 0,
  accepted: 0,
  ...newTraffic(),
};

/** The status of a machine in any role. */
export function statusOf(run: EpochRun, uptimeSeconds: number, commandsBefore: number): NodeStatus {
  const { epoch, configuration, driver, mesh, clients } = run;
  const { disk, refusals } = run.shared;
  const { n, f, quorum } = faultsOfGenesis(epoch);
  const core = fromGenesis(coreStatusOf(run));
  const { tier, bootEpoch } = disk.signer.description;
  return {
    replica: configuration.id,
    protocol: epoch.protocol,
    n,
    f,
    quorum,
    tier,
    bootEpoch,
    uptimeSeconds,
    member: configuration.member,
    externalSigner: configuration.externalSigner !== undefined,
    signers: epoch.replicas.map(({ id, signer }) => ({
      bootEpoch: run.bootEpochAt(id),
      external: signer.external === true,
    })),
    awaitedApproval: run.awaitedApproval,
    epoch: epochReportOf(epoch),
    core: { ...core, commands: commandsBefore + core.commands },
    peers: mesh
      .statistics()
      .filter(({ peer }) => peer < n)
      .map((totals) => ({ ...totals, link: linkReportOf(run.links.of(totals.peer)) })),
    limit: limitOf(run.links),
    clients: clients?.statistics() ?? EMPTY_CLIENT_STATISTICS,
    gate:
      driver.replica instanceof Replica
        ? gateStatusOf(driver.replica.admissionControl.report(), core.issuers)
        : undefined,
    store: disk.store.statistics(),
    disk: run.diskSpace,
    attachments: disk.attachments.status,
    held: driver.held,
    misbehaviour: refusals.counts,
  };
}

/**
 * The core's status in any role. A learner executes nothing, so for a learner the status is built from the
 * checkpoint that it holds and from its state transfer.
 */
export function coreStatusOf({ driver: { replica }, epoch }: EpochRun): ReplicaStatus {
  if (replica instanceof Replica) return replica.status();
  const { held, transfer } = replica.status();
  const seq = held ?? 0;
  const { number, slotsBefore } = epochOf(epoch);
  return {
    executed: seq,
    stable: seq,
    checkpoint: { seq, root: null },
    transfer,
    transfers: 0,
    lag: null,
    isCurrent: false,
    commands: 0,
    clients: 0,
    queuedBytes: 0,
    peers: [],
    instances: [],
    configuration: 0,
    admittedWith: 0,
    time: { agreed: 0, deferred: 0, scheduled: 0, clocksDisagree: false },
    epoch: { number, slotsBefore, serial: 0, pending: null, finalSlot: null },
  };
}
