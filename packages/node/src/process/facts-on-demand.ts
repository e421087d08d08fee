import { toHex } from "@destiny/client/hex";
import { hasFeature } from "@destiny/core/kernel/features";
import type { Digest } from "@destiny/core/kernel/ids";
import { KEY_VALUE } from "@destiny/core/service/key-value";
import type { Service } from "@destiny/core/service/service";
import type { ServiceFacts } from "../gateway/service-facts.ts";

/** Gives the facts about a service for a gateway with the key `caller`. The service describes itself at the first call. */
export function factsOnDemand(
  service: Pick<Service, "id" | "describe">,
  caller: Digest,
  parameters: Parameters<typeof hasFeature>[0],
): () => ServiceFacts {
  let facts: ServiceFacts | undefined;
  const describe = (): ServiceFacts => {
    const common = { caller: toHex(caller), hasApplications: hasFeature(parameters, "applications") };
    if (service.describe !== undefined) return { kind: "functions", ...service.describe(), ...common };
    const { name = "unnamed service", version = "" } = service.id ?? {};
    return {
      kind: name === KEY_VALUE.name ? "store" : "bytes",
      name,
      version,
      functions: [],
      events: [],
      ...common,
    };
  };
  return () => {
    facts ??= describe();
    return facts;
  };
}
