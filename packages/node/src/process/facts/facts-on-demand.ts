import type { Digest } from "@destiny/core/kernel/ids";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { Service } from "@destiny/core/service/interface/service";
import { toHex } from "@destiny/core/wire/hex";
import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import type { Genesis } from "../../genesis/genesis.ts";
import type { ServiceVersions } from "../../versions/service-versions.ts";

/**
 * Returns a function that describes the service of the current epoch to a gateway whose key is `caller`. The
 * description is computed when it is first needed, once for each service.
 */
export function factsInForce(
  services: ServiceVersions,
  genesis: Genesis,
  caller: Digest,
): () => ServiceFacts {
  let known: { readonly service: Service | null; readonly facts: () => ServiceFacts } | undefined;
  return () => {
    const service = services.current?.service ?? null;
    if (known?.service !== service)
      known = {
        service,
        facts: factsOnDemand(service ?? services.preview(genesis), caller),
      };
    return known.facts();
  };
}

/**
 * Returns a function that describes one service. The description is computed at the first call, and cached.
 */
export function factsOnDemand(service: Pick<Service, "id" | "describe">, caller: Digest): () => ServiceFacts {
  let facts: ServiceFacts | undefined;
  const describe = (): ServiceFacts => {
    const common = { caller: toHex(caller) };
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
