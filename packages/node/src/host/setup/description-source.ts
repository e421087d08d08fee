import type { SealingAnswer } from "@destiny/client/calls/client-sealing";
import { checksOf } from "@destiny/client/sealed/service-checks";
import { type ReadSource, ReadTopic } from "@destiny/core/replica/base/read-source";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import type { Service, ServiceId } from "@destiny/core/service/interface/service";
import type { ServiceDescription } from "@destiny/core/service/interface/service-description";
import { ANSWER_BYTES_MAX } from "@destiny/core/wire/clients/read-messages";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { Writer } from "@destiny/core/wire/writer";
import type { Genesis } from "../../genesis/genesis.ts";

/** The answer of a {@link descriptionSource}, which is sent as JSON. */
export interface DescribedService {
  readonly id?: ServiceId | undefined;
  /** Present for a service that `defineService` made. */
  readonly description?: ServiceDescription | undefined;
}

/**
 * The request and the question "which service runs in this epoch?". The epoch keeps an old answer from
 * passing as a new one.
 */
export function descriptionQuestion(epoch: number): Uint8Array {
  return new Writer(4).u32(epoch).finish();
}

/** Adds to the options of one epoch's replica the sources that describe the service. */
export function withDescription<Options extends Pick<ReplicaOptions, "service" | "readSources">>(
  options: Options,
  genesis: Genesis,
): Options {
  const { service, readSources = [] } = options;
  const sources = [descriptionSource(service, genesis.epoch ?? 0), sealingSource(service, genesis)];
  return { ...options, readSources: [...readSources, ...sources] };
}

/**
 * Lets every admitted client read the name, the version, the calls and the schemas of one epoch's service.
 */
function descriptionSource(service: Pick<Service, "id" | "describe">, epoch: number): ReadSource {
  const own = descriptionQuestion(epoch);
  let answer: Uint8Array | "unknown" | undefined;
  return {
    topic: ReadTopic.Description,
    allows: () => true,
    resolve: (request) => (sameBytes(request, own) ? own : null),
    answer: (question) => {
      if (!sameBytes(question, own)) return "unknown";
      answer ??= encodeAnswer(service);
      return answer;
    },
  };
}

function encodeAnswer(service: Pick<Service, "id" | "describe">): Uint8Array | "unknown" {
  try {
    const id = service.id && { name: service.id.name, version: service.id.version };
    const described: DescribedService = { id, description: service.describe?.() };
    const bytes = encodeUtf8(JSON.stringify(described));
    return bytes.length <= ANSWER_BYTES_MAX ? bytes : "unknown";
  } catch {
    // A user's schema has thrown. A client's question must not stop the replica.
    return "unknown";
  }
}

/** Lets a client read the sealing keys and the sealed places, even if the whole description is too large for an answer. */
function sealingSource(
  service: Pick<Service, "id" | "describe">,
  { epoch = 0, sealingKeys }: Genesis,
): ReadSource {
  const own = descriptionQuestion(epoch);
  let answer: Uint8Array | undefined;
  return {
    topic: ReadTopic.Sealing,
    allows: () => true,
    resolve: () => own,
    answer(question) {
      const version = service.id?.version;
      answer ??= encodeUtf8(
        JSON.stringify({ ...checksOf(service), sealingKeys, version } satisfies SealingAnswer),
      );
      return sameBytes(question, own) && answer.length <= ANSWER_BYTES_MAX ? answer : "unknown";
    },
  };
}
