import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { type ClusterView, clusterView } from "@destiny/node/live/cluster-view";
import { epochReportOf } from "@destiny/node/observability/epoch-facts";
import type { StatusReport } from "@destiny/node/observability/status-report";

/**
 * Summarises a cluster's health from its replicas' statuses. A null status means that the replica did not
 * answer.
 */
export function viewOf(genesis: Genesis, answers: readonly (StatusReport | null)[]): ClusterView {
  const statuses = answers.filter((status) => status !== null);
  const { n, f, quorum } = faultsOfGenesis(genesis);
  return clusterView({
    cluster: { n, f, quorum, epoch: epochReportOf(genesis) },
    statuses,
    processes: null,
    at: Date.now(),
  });
}
