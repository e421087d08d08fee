import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { readJsonFile } from "@destiny/node/files/json-file";
import { ANYONE, accessShape } from "@destiny/node/genesis/access-rules";
import type { Genesis, GenesisAccessRule } from "@destiny/node/genesis/genesis";
import { z } from "zod";

/** The word that stands for the keys of all gateways in an access rule. */
const GATEWAYS = "gateways";
/**
 * The words that a rule may use in place of a public key. These clients' keys do not exist yet when the file
 * is written.
 */
const KEY_ALIASES: readonly string[] = [ANYONE, GATEWAYS, CLUSTER_FILES.clientKey];
const CLIENT_MESSAGE = `must be a public key of 64 hexadecimal digits, or one of ${KEY_ALIASES.map((name) => `"${name}"`).join(", ")}`;
const REMEDY =
  'write it like {"rules": [{"clients": ["client.key"], "read": ["public/"], "write": ["app/"]}]}';

const clientShape = z
  .string(CLIENT_MESSAGE)
  .trim()
  .toLowerCase()
  .overwrite((text) => text.replace(/^0x/, ""))
  .refine((text) => KEY_ALIASES.includes(text) || /^[0-9a-f]{64}$/.test(text), CLIENT_MESSAGE);

/**
 * Reads the file of `init --access` and of `destiny access`. Throws a `ConfigurationError` that names the
 * invalid place. `note` is told of prefixes that look like patterns or lists.
 */
export function readAccessFile(path: string, note?: (line: string) => void): readonly GenesisAccessRule[] {
  const { rules } = readJsonFile(path, z.strictObject({ rules: accessShape(clientShape) }), REMEDY);
  for (const prefix of new Set(rules.flatMap(({ read, write }) => [...read, ...write]))) {
    if (/\*|, |^[\s^]|\s$/.test(prefix))
      note?.(
        `warning: ${JSON.stringify(prefix)} in ${path} covers only keys that begin with exactly these characters`,
      );
  }
  return rules;
}

/** Whether the cluster in a folder was made with these rules. */
export function hasAccessRules(
  directory: string,
  genesis: Genesis,
  rules: readonly GenesisAccessRule[],
): boolean {
  const clientSeed = (): Uint8Array => readClientKey(join(directory, CLUSTER_FILES.clientKey));
  return isDeepStrictEqual(resolveAccessRules(rules, genesis, clientSeed), genesis.access);
}

/**
 * The rules as a file has them, with the word for all gateways in place of their keys; undefined if there are
 * no rules.
 */
export function portableAccessRules({ access, replicas }: Genesis): readonly GenesisAccessRule[] | undefined {
  const gateways = replicas.map(({ gatewayKey }) => gatewayKey);
  return access?.map((rule) =>
    gateways.every((key) => rule.clients.includes(key))
      ? { ...rule, clients: [...rule.clients.filter((key) => !gateways.includes(key)), GATEWAYS] }
      : rule,
  );
}

/** The rules with the keys of the gateways and of the default client in place of their names. */
export function resolveAccessRules(
  rules: readonly GenesisAccessRule[],
  { replicas }: Genesis,
  clientSeed: () => Uint8Array,
): GenesisAccessRule[] {
  const keysOf = (name: string): string[] => {
    if (name === GATEWAYS) return replicas.map(({ gatewayKey }) => gatewayKey);
    if (name !== CLUSTER_FILES.clientKey) return [name];
    return [publicKeyOf(clientSeed())];
  };
  return rules.map(({ clients, read, write }) => ({
    clients: [...new Set(clients.flatMap(keysOf))],
    read,
    write,
  }));
}
