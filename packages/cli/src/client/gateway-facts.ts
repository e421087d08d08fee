import { dirname } from "node:path";
import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import { ClusterMachines } from "@destiny/operator/local/cluster-machines";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { type ClientOptions, descriptionPath, findCluster } from "../cluster/find-cluster.ts";

const TIMEOUT_MILLIS = 2_000;

/** Asks the gateways of the genesis beside `client.json` for the service's calls. No answer is verified. */
export async function askGateways<Result>(
  options: ClientOptions,
  use: (answers: Promise<ServiceFacts>[]) => Promise<Result>,
): Promise<Result> {
  const { replicas } = new ClusterMachines(dirname(descriptionPath(options))).current();
  const done = new AbortController();
  const late = setTimeout(() => done.abort(), TIMEOUT_MILLIS);
  const ask = async (url: string): Promise<ServiceFacts> => {
    const service = (await (await fetch(`${url}/call`, { signal: done.signal })).json()) as ServiceFacts;
    if (!Array.isArray(service.functions)) throw new Error("the gateway does not list the calls");
    return service;
  };
  try {
    return await use(replicas.flatMap(({ http }) => (http === null ? [] : [ask(urlOf(http))])));
  } finally {
    clearTimeout(late);
    done.abort();
  }
}

/**
 * For a cluster with plain replies, which certifies no description: the flaw that the descriptions of f + 1
 * replicas' gateways show. Undefined for any other cluster, whose connection makes the check.
 */
export async function flawByGateways(
  options: ClientOptions,
  flawOf: (service: ServiceFacts) => string | undefined,
): Promise<string | undefined> {
  const { replyScheme, faults } = findCluster(options);
  if (replyScheme.kind !== "plain") return undefined;
  return askGateways(options, (answers) => agreedFlaw(answers, faults.f, flawOf)).catch(() => undefined);
}

/** The flaw that more than `faulty` of the answers show, so that faulty replicas cannot block a call. */
export async function agreedFlaw<Answer>(
  answers: readonly Promise<Answer>[],
  faulty: number,
  flawOf: (answer: Answer) => string | undefined,
): Promise<string | undefined> {
  const flaws = await Promise.all(answers.map((answer) => answer.then(flawOf).catch(() => undefined)));
  return flaws.find((flaw) => flaw !== undefined && flaws.filter((each) => each === flaw).length > faulty);
}
