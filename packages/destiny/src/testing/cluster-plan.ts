import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { CATALOGUE, DEFAULT_PROTOCOL, fewestReplicas, findProtocol } from "@destiny/core/catalogue";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { checkFoundingValue } from "@destiny/node/genesis/founding-data";
import type { ClusterPlan } from "@destiny/operator/init/init-cluster";
import { describeFirstProgram } from "@destiny/operator/local/describe-program";
import { badArgument } from "../errors.ts";
import type { ClusterOptions } from "./cluster-types.ts";
import { testId, testNames } from "./test-keys.ts";

const NAMES: OptionNames<ClusterOptions> = {
  program: true,
  with: true,
  protocol: true,
  replicas: true,
  clients: true,
  anyone: true,
  names: true,
  relayOnly: true,
};

/**
 * Checks the options of `startCluster`, and runs the service's `initial` on the founding data in a process of
 * its own.
 */
export async function planOf(options: ClusterOptions): Promise<Omit<ClusterPlan, "directory">> {
  if (typeof options === "function" || typeof options === "string" || options instanceof URL)
    throw badArgument('startCluster takes options, such as { program: "ledger.ts" }');
  checkOptionNames(options, NAMES, badArgument);
  const protocol = await protocolOf(options.protocol ?? DEFAULT_PROTOCOL);
  const { replicas = fewestReplicas(protocol, 3) } = options;
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > REPLICAS_MAX)
    throw badArgument(`the option replicas must be a whole number from 1 to ${REPLICAS_MAX}`);
  const { relayOnly } = options;
  if (relayOnly !== undefined && typeof relayOnly !== "boolean")
    throw badArgument("the option relayOnly must be true or false");
  return { protocol, replicas, relayOnly, ...clientsOf(options), ...(await serviceOf(options)) };
}

function clientsOf({
  clients,
  anyone,
  names,
}: ClusterOptions): Pick<ClusterPlan, "admission" | "clientNames"> {
  if (clients !== undefined && !Array.isArray(clients))
    throw badArgument('the option clients must be a list of names, such as ["alice"]');
  if (anyone !== undefined && typeof anyone !== "boolean")
    throw badArgument("the option anyone must be true or false");
  if (anyone && clients !== undefined) throw badArgument("give only one of the options anyone and clients");
  const clientNames = testNames(names);
  return { clientNames, admission: anyone ? "anyone" : (clients?.map(testId) ?? Object.keys(clientNames)) };
}

async function serviceOf(
  options: ClusterOptions,
): Promise<
  Pick<ClusterPlan, "service" | "program" | "isOutsideRealm" | "sharesGlobals" | "translations" | "founding">
> {
  if (options.program === undefined) {
    if (options.with === undefined) return { service: KEY_VALUE };
    throw badArgument("the option with passes data to a service of your own: name its file as program");
  }
  const program = pathOf(
    options.program,
    "program must name the file of the service, which each replica loads",
  );
  let founding: Json | undefined;
  if (options.with !== undefined) {
    checkFoundingValue(options.with, "the option with");
    founding = JSON.parse(JSON.stringify(options.with)) as Json;
  }
  // Like the replicas, that process does not get the test runner's options of Node.
  return { program, founding, ...(await describeFirstProgram(program, founding, [])) };
}

async function protocolOf(given: string | URL): Promise<string> {
  const text = pathOf(given, "protocol must be the name of a protocol, or the file of your own");
  if (findProtocol(text) !== undefined) return text;
  if (!existsSync(text)) {
    const names = CATALOGUE.map(({ name }) => name).join(", ");
    throw badArgument(`"${text}" is no file and none of the protocols ${names}`);
  }
  const { loadProtocol } = await import("@destiny/node/protocols/load-protocol");
  return (await loadProtocol(text)).name;
}

function pathOf(given: unknown, rule: string): string {
  if (given instanceof URL) return fileURLToPath(given);
  if (typeof given !== "string") throw badArgument(`the option ${rule}`);
  return given.startsWith("file:") ? fileURLToPath(given) : given;
}
