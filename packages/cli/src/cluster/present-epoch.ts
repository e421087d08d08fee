import { join } from "node:path";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { readClusterFile } from "@destiny/client/cluster-file";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { toHex } from "@destiny/core/wire/hex";
import { readReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { readHandovers } from "@destiny/node/configuration/chain-files";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { machineFolders } from "@destiny/node/configuration/machine-folders";
import { memberOf } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis, type GenesisReplica } from "@destiny/node/genesis/genesis";
import { slotsBeforeHistory } from "@destiny/node/genesis/recorded-history";
import { VerifiedEpochs } from "@destiny/node/genesis/verified-epochs";
import { outsidersOf } from "@destiny/node/host/epochs/guests";
import { epochNumberOf } from "@destiny/node/live/epoch-of-status";
import type { StatusReport } from "@destiny/node/observability/status-report";
import {
  agreeingReports,
  askMachine,
  extendChain,
  type Machine,
} from "@destiny/operator/changes/ask-machine";
import { ChangeError } from "@destiny/operator/changes/change-error";
import type { Obstacle } from "@destiny/operator/changes/progress";
import { proposalOf } from "@destiny/operator/changes/proposal";
import { describeDifference } from "@destiny/operator/changes/review/difference";
import { askPresentAndNextMembers, judgeRound } from "@destiny/operator/changes/watch";
import { isThere } from "@destiny/system/files/read-text";
import { fetchStatuses } from "./statuses.ts";

/** An epoch beyond all real ones. Asking for the handovers after it returns only the machine's report. */
const NO_HANDOVERS = 0xffff_ffff;

/** The change that the members have accepted. */
export interface PendingStatus {
  /** What the change does, as `destiny approve` prints it. */
  readonly difference: readonly string[];
  readonly ready: number;
  readonly required: number;
  /** The members that are not ready, each with the reason. */
  readonly obstacles: readonly Obstacle[];
}

/** A machine that answers and is no member of the present epoch. */
export interface GuestStatus extends Pick<MachineReport, "role" | "fetched" | "engine" | "services"> {
  readonly member: number;
  readonly address: string;
}

/** A cluster in its newest epoch. */
export interface PresentEpoch {
  readonly genesis: Genesis;
  /** Each member's status, by position; null if the member does not answer. */
  readonly statuses: readonly (StatusReport | null)[];
  readonly change: PendingStatus | null;
  readonly guests: readonly GuestStatus[];
  /** The first slot of which the cluster has recorded the history. */
  readonly firstSlot: number;
  /**
   * The port at which each member has answered, by position. Absent unless the client ports were asked too.
   */
  readonly answeredAt?: readonly ("status" | "client" | "none")[];
}

/**
 * Follows the verified handovers from the genesis in a cluster's folder, and asks the machines of the newest
 * epoch.
 */
export async function presentEpoch(directory: string, first: Genesis): Promise<PresentEpoch> {
  const known = readClientFile(directory);
  const chain = new VerifiedEpochs(first, known?.cluster === clusterOf(first) ? known : undefined);
  await extendChain(
    chain,
    machineFolders(directory).map((folder) => ({ handovers: readHandovers(folder) })),
  );
  return followToPresent(chain, known);
}

/** Extends the chain by the handovers that the members have, and asks the machines of the newest epoch. */
export async function followToPresent(
  chain: VerifiedEpochs,
  known: ClusterDescription | null,
): Promise<PresentEpoch> {
  for (;;) {
    const { newest: genesis, epoch: number } = chain;
    const statuses = await fetchStatuses(genesis);
    const named = laterMachines(known, genesis);
    const answering = statuses.filter((status) => status !== null);
    if (
      named.length > 0 ||
      answering.length === 0 ||
      answering.some((each) => epochNumberOf(each) > number)
    ) {
      await extendChain(
        chain,
        await Promise.all([...genesis.replicas, ...named].map((each) => askMachine(each, number))),
      );
      if (chain.epoch > number) continue;
    }
    const leaving = guestsAmong(outsidersOf(genesis, chain.all.at(-2)));
    const pending = answering.some(({ change }) => change) ? await pendingOf(genesis, chain.all) : null;
    const guests = [...(await leaving), ...(pending?.joiners ?? [])];
    return {
      genesis,
      statuses,
      change: pending?.change ?? null,
      guests,
      firstSlot: slotsBeforeHistory(chain.all) + 1,
    };
  }
}

function readClientFile(directory: string): ClusterDescription | null {
  const path = join(directory, CLUSTER_FILES.client);
  return isThere(path) ? readClusterFile(path, "copy the cluster's client.json again") : null;
}

/**
 * The members that `client.json` names, if it is of a later epoch. They lead there when all known members are
 * gone.
 */
function laterMachines(known: ClusterDescription | null, genesis: Genesis): readonly Machine[] {
  if (known === null || (known.epoch ?? 0) <= (genesis.epoch ?? 0)) return [];
  return known.replicas.map(({ clientHost: host, clientPort: port, fingerprint }) => ({
    client: { host, port },
    certificate: { fingerprint },
  }));
}

/** The pending change that most members report. Null if there is none, or if it has ended meanwhile. */
async function pendingOf(
  genesis: Genesis,
  epochs: readonly Genesis[],
): Promise<{ readonly change: PendingStatus; readonly joiners: readonly GuestStatus[] } | null> {
  const reports = (await askPresentAndNextMembers(genesis, null, undefined)).present.filter(
    (report) => report !== null,
  );
  const pending = agreeingReports(reports, 1, (report) => report.pending?.change)[0]?.pending;
  if (!pending) return null;
  try {
    const approved = readReconfiguration(new Reader(Buffer.from(pending.change, "base64").subarray(1)));
    const proposal = proposalOf(toHex(clusterOf(genesis)), approved);
    const [round, joiners] = await Promise.all([
      askPresentAndNextMembers(genesis, proposal.next, undefined),
      guestsAmong(outsidersOf(genesis, proposal.next ?? undefined)),
    ]);
    const judged = judgeRound(genesis, { ...proposal, digest: pending.digest }, round);
    if (typeof judged === "string" || judged.type !== "waiting") return null;
    const { ready, required, obstacles } = judged;
    return {
      change: { difference: describeDifference(genesis, proposal, [], epochs), ready, required, obstacles },
      joiners,
    };
  } catch (error) {
    if (error instanceof ChangeError) return null;
    if (!(error instanceof ConfigurationError || error instanceof DecodeError)) throw error;
    const difference = [`a change that this version cannot read: ${error.message}`];
    return { change: { difference, ready: 0, required: 0, obstacles: [] }, joiners: [] };
  }
}

async function guestsAmong(machines: readonly GenesisReplica[]): Promise<readonly GuestStatus[]> {
  const asked = machines.map(async (machine): Promise<GuestStatus[]> => {
    const { report } = await askMachine(machine, NO_HANDOVERS);
    if (report === null) return [];
    const { role, fetched, engine, services } = report;
    const address = `${machine.client.host}:${machine.client.port}`;
    return [{ member: memberOf(machine), address, role, fetched, engine, services }];
  });
  return (await Promise.all(asked)).flat();
}
