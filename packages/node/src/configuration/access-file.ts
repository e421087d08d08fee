import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { z } from "zod";
import { readJsonFile } from "../files/json-file.ts";
import { ANYONE, accessShape } from "../genesis/access-rules.ts";
import type { GenesisAccessRule } from "../genesis/genesis.ts";
import { CLUSTER_FILES } from "./cluster-files.ts";
import type { DealtCluster } from "./deal.ts";

const GATEWAYS = "gateways";
/** The names of clients whose keys do not exist before the cluster does. */
const NAMES: readonly string[] = [ANYONE, GATEWAYS, CLUSTER_FILES.clientKey];
const SAYS = `must be a public key of 64 hexadecimal digits, or one of ${NAMES.map((name) => `"${name}"`).join(", ")}`;
const REMEDY =
  'write it like {"rules": [{"clients": ["client.key"], "read": ["public/"], "write": ["app/"]}]}';

const client = z
  .string(SAYS)
  .trim()
  .toLowerCase()
  .refine((text) => NAMES.includes(text) || /^[0-9a-f]{64}$/.test(text), SAYS);

/** Reads the file of `init --access`. Throws a `ConfigurationError` that names the invalid place. */
export function readAccessFile(path: string): readonly GenesisAccessRule[] {
  return readJsonFile(path, z.strictObject({ rules: accessShape(client) }), REMEDY).rules;
}

/** The cluster with the rules in its genesis, where the gateways and the default client are named by their keys. */
export function withAccessRules(
  cluster: DealtCluster,
  rules: readonly GenesisAccessRule[] | undefined,
): DealtCluster {
  if (rules === undefined) return cluster;
  const { genesis, clientSeed } = cluster;
  const own = Buffer.from(openEd25519().publicKeyFromSeed(Buffer.from(clientSeed, "hex"))).toString("hex");
  const keysOf = (name: string): string[] => {
    if (name === GATEWAYS) return genesis.replicas.map(({ gatewayKey }) => gatewayKey);
    return [name === CLUSTER_FILES.clientKey ? own : name];
  };
  const access = rules.map(({ clients, read, write }) => ({
    clients: [...new Set(clients.flatMap(keysOf))],
    read,
    write,
  }));
  return { ...cluster, genesis: { ...genesis, access } };
}
