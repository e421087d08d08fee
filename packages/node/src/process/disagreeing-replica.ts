import { asError } from "@destiny/core/kernel/thrown";
import { type Difference, Disagreement } from "@destiny/core/replica/base/disagreement";
import type { StatusBackend } from "@destiny/gateway/backend/backend";
import { HttpError } from "@destiny/gateway/http/http-error";
import { pathOf } from "@destiny/gateway/http/target";
import { HttpGateway } from "@destiny/gateway/http-gateway";
import { STATUS_HANDLERS, statusRoute } from "@destiny/gateway/status-routes";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { StopList } from "../host/setup/stop-list.ts";
import { unreadinessOf } from "../live/cluster-view.ts";
import { DISAGREEMENT_REMEDY, describeDifference } from "../live/disagreement-remarks.ts";
import type { Log } from "../observability/logger.ts";
import { disagreementMetrics } from "../observability/samples.ts";
import type { DisagreementRecord } from "./disagreement-record.ts";
import { httpOptionsOf, openStatusListener } from "./listeners.ts";
import type { Serving } from "./serving.ts";

/**
 * Runs in place of a replica that disagrees. It has no links to peers or clients, and its HTTP ports only say
 * what has happened.
 */
export async function serveDisagreement(
  configuration: ReplicaConfiguration,
  log: Log,
  record: DisagreementRecord,
): Promise<Serving> {
  const { status, caller } = record;
  const remedy = `${DISAGREEMENT_REMEDY} If the others do not serve either, first run destiny status.`;
  log.logger.error(
    { difference: describeDifference(status.disagreement), caller, remedy },
    "this replica disagrees with its peers, and answers no calls",
  );
  const backend: StatusBackend = {
    status: () => ({ ...status, pid: process.pid, uptimeSeconds: Math.round(process.uptime()) }),
    unreadiness: () => unreadinessOf(status),
    metrics: async () => disagreementMetrics(),
  };
  const parts = new StopList();
  try {
    for (const open of [openStatusListener, openRefusingGateway]) {
      const listener = await open(configuration, backend, log);
      parts.onStop(() => listener?.close());
    }
  } catch (error) {
    await parts.stop();
    throw error;
  }
  // Without listeners, nothing else would keep the process running.
  const timer = setInterval(() => undefined, 3_600_000);
  parts.onStop(async () => clearInterval(timer));
  return {
    addresses: configuration.listen,
    disagrees: true,
    stop: () => parts.stop(),
    failed: new Promise(() => undefined),
  };
}

async function openRefusingGateway(
  configuration: ReplicaConfiguration,
  backend: StatusBackend,
  log: Log,
): Promise<HttpGateway | undefined> {
  if (configuration.listen.http === null) return undefined;
  return HttpGateway.open({
    ...httpOptionsOf(configuration, "http"),
    listen: configuration.listen.http,
    setting: "listen.http",
    origins: configuration.origins,
    takesEntityTags: () => true,
    answer: async (request) => {
      if (STATUS_HANDLERS.has(pathOf(request))) return statusRoute(request, backend);
      const message =
        "This replica disagrees with its peers, and the request had no effect. Ask another replica.";
      throw new HttpError(503, "not-serving", message);
    },
    answered: () => undefined,
    unexpected: (err) => log.logger.error({ err }, "unexpected"),
  });
}

interface Parts {
  readonly log: Log;
  readonly configuration: () => ReplicaConfiguration;
  readonly record: (difference: Difference) => DisagreementRecord;
}

/** Replaces a replica by {@link serveDisagreement} when it fails with a {@link Disagreement}. */
export function untilDisagreement(replica: Serving, { log, configuration, record }: Parts): Serving {
  let current = Promise.resolve(replica);
  let isStopping = false;
  const failed = replica.failed.then(async (error) => {
    if (!(error instanceof Disagreement)) return error;
    const recorded = record(error.difference);
    if (isStopping) return error;
    current = replica.stop().then(() => serveDisagreement(configuration(), log, recorded));
    return (await current).failed;
  });
  const stop = async (): Promise<void> => {
    isStopping = true;
    await (await current).stop();
  };
  return { ...replica, stop, failed: failed.catch(asError) };
}
