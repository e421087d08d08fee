import { type ReadSource, ReadTopic } from "@destiny/core/replica/base/read-source";
import type { Service } from "@destiny/core/service/interface/service";
import type { SealingFacts } from "@destiny/core/service/values/declared/sealed-places";
import { ANSWER_BYTES_MAX } from "@destiny/core/wire/clients/read-messages";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { Writer } from "@destiny/core/wire/writer";
import type { Genesis } from "../../genesis/genesis.ts";

const CALLER_BYTES = 32;

/** Gives a client its {@link SealingFacts}. The request is the client's own id, and the question adds the epoch. */
export function sealingSource(service: Pick<Service, "describe">, genesis: Genesis): ReadSource {
  const questionOf = (caller: Uint8Array): Uint8Array =>
    new Writer(36)
      .raw(caller)
      .u32(genesis.epoch ?? 0)
      .finish();
  let functions: SealingFacts["functions"] | undefined;
  return {
    topic: ReadTopic.Sealing,
    allows: (client, request) => request.length === CALLER_BYTES && toHex(client) === toHex(request),
    resolve: questionOf,
    answer(question) {
      const caller = question.subarray(0, CALLER_BYTES);
      if (!sameBytes(question, questionOf(caller))) return "unknown";
      functions ??= functionsOf(service);
      const facts: SealingFacts = { name: genesis.admission.names?.[toHex(caller)], functions };
      const answer = encodeUtf8(JSON.stringify(facts));
      return answer.length <= ANSWER_BYTES_MAX ? answer : "unknown";
    },
  };
}

function functionsOf(service: Pick<Service, "describe">): SealingFacts["functions"] {
  try {
    const { functions = [], formerFunctions = [] } = service.describe?.() ?? {};
    if (!functions.some(({ sealed }) => sealed !== undefined)) return [];
    return [...functions.map(({ name, sealed }) => ({ name, sealed })), ...formerFunctions];
  } catch {
    // A user's schema has thrown. A client's question must not stop the replica.
    return [];
  }
}
