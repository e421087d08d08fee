import type { Client } from "@destiny/client/calls/client";
import { callerOf } from "@destiny/client/users/client-key";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { encodeGet } from "@destiny/core/key-value/plain-operations";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { OutcomeCode, sameBytes } from "@destiny/core/wire/clients/reply";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import { type DescribedService, descriptionQuestion } from "../../host/setup/description-source.ts";
import { factsOnDemand } from "./facts-on-demand.ts";

/** A service, as far as a gateway must know it. */
export type KnownService = Pick<Service, "id" | "describe">;

/**
 * Finds out which service the cluster runs in the client's epoch, from verified answers. `program` is used
 * only if the cluster cannot describe its service. Rejects with an error of the client library, or with the
 * signal's reason.
 */
export async function askFacts(
  client: Client,
  program: KnownService | undefined,
  signal: AbortSignal,
): Promise<ServiceFacts> {
  const service =
    client.cluster.replyScheme.kind === "plain"
      ? await probeService(client, program, signal)
      : await readDescription(client, signal);
  return factsOnDemand(service, callerOf(client.key))();
}

/** A cluster with plain replies certifies no description. A trial call finds the store, which alone understands a get. */
async function probeService(
  client: Client,
  program: KnownService | undefined,
  signal: AbortSignal,
): Promise<KnownService> {
  const get = encodeOperation(OperationKind.Query, encodeGet("key"));
  const [outcome] = (await client.submit(get, { signal })).outcomes;
  const isMalformed =
    outcome?.ok === false && outcome.code === OutcomeCode.Malformed && outcome.stamp === undefined;
  return isMalformed ? (program ?? {}) : { id: KEY_VALUE };
}

async function readDescription({ cluster, reader }: Client, signal: AbortSignal): Promise<KnownService> {
  const question = descriptionQuestion(cluster.epoch ?? 0);
  const accepts = (answered: Uint8Array): boolean => sameBytes(answered, question);
  const { answer } = await reader.read(ReadTopic.Description, question, { signal, accepts });
  const { id, description } = JSON.parse(decodeUtf8(answer)) as DescribedService;
  return { ...(id && { id }), ...(description && { describe: () => description }) };
}
