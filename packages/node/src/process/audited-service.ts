import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { KeyValue } from "@destiny/core/service/key-value";
import type { Service } from "@destiny/core/service/service";
import { applyAccessRules } from "../genesis/access-rules.ts";
import { type Genesis, parametersOf } from "../genesis/genesis.ts";
import { guardForGenesis, guardProcess } from "../service/guard-service.ts";
import { describeService, isSameService, newestOf } from "../service/program.ts";
import { loadService } from "./load-service.ts";
import { interceptReplicaProgram } from "./replica-program.ts";

/**
 * Loads a cluster's service as its replicas run it: guarded, and with the founding data. Without a program the service is the key-value
 * store. Throws `ConfigurationError` if the genesis names another service.
 */
export async function loadAuditedService(
  genesis: Genesis,
  program: string | undefined,
  log: (line: string) => void,
): Promise<Service> {
  // Before the module is loaded, because it may keep a reference to `Date.now` or compute a local date.
  if (program !== undefined) guardProcess(parametersOf(genesis));
  const service =
    program === undefined
      ? new KeyValue()
      : newestOf(await Promise.race([interceptReplicaProgram(), loadService(program)]));
  const given = service.id ?? null;
  if (genesis.service !== undefined && !isSameService(genesis.service, given)) {
    const has = program === undefined ? "" : `, and ${program} has ${describeService(given)}`;
    throw new ConfigurationError(
      `the cluster runs ${describeService(genesis.service)}${has}: name the module of that service with --program FILE`,
    );
  }
  const guarded = guardForGenesis(service, genesis, (_, event) => log(event));
  applyAccessRules(guarded, genesis);
  return guarded;
}
