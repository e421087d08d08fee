import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { KEY_VALUE, KeyValue } from "@destiny/core/key-value/key-value";
import { STORE_LIMITS } from "@destiny/core/key-value/limits";
import type { Service } from "@destiny/core/service/interface/service";
import { KEY_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { isWellFormed } from "@destiny/core/wire/utf8";
import { isSoundPoint } from "@destiny/crypto/signatures/ed25519";
import { z } from "zod";
import { policyTestOf } from "./client-policy.ts";
import type { Genesis, GenesisAccessRule } from "./genesis.ts";

/** The word that stands for all clients in an access rule. */
export const ANYONE = "anyone";

const prefixShape = z
  .string("must be a prefix of keys in quotes")
  .refine(isWellFormed, "has half of a surrogate pair")
  .refine((text) => Buffer.byteLength(text) <= KEY_BYTES_MAX, `is longer than a key, ${KEY_BYTES_MAX} bytes`);

/** The shape of a list of rules, whose clients have the shape `client`. */
export function accessShape(client: z.ZodType<string>): z.ZodType<readonly GenesisAccessRule[]> {
  const { rulesMax } = STORE_LIMITS;
  const prefixes = z
    .array(prefixShape, 'must be a list of prefixes, such as ["app/"]')
    .max(rulesMax, `can have ${rulesMax} prefixes at most`)
    .default([]);
  const clients = z.array(client, "must be a list of clients").min(1, "must name a client");
  const rule = z
    .strictObject({ clients, read: prefixes, write: prefixes })
    .refine(({ read, write }) => read.length + write.length > 0, 'grants nothing without "read" or "write"');
  return z
    .array(rule, "must be a list of rules")
    .min(1, "must have a rule, or nobody could use the store")
    .max(rulesMax, `can have ${rulesMax} rules at most`);
}

/** Throws {@link ConfigurationError} if the access rules do not fit the rest of the genesis. */
export function checkAccessRules(genesis: Genesis): void {
  const { access, admission, service = KEY_VALUE } = genesis;
  if (access === undefined) return;
  if (service.name !== KEY_VALUE.name) throw notKeyValueStoreError();
  const admits = policyTestOf(admission);
  for (const client of new Set(access.flatMap(({ clients }) => clients))) {
    if (client === ANYONE) continue;
    if (!isSoundPoint(fromHex(client)))
      throw new ConfigurationError(
        `the access rules name ${client}, which is no Ed25519 public key: check its digits`,
      );
    if (!admits(client))
      throw new ConfigurationError(
        `the access rules name ${client}, who may not submit: add that key to the clients, in a new cluster with --clients`,
      );
  }
}

/** A program may have one store for all epochs, which must not keep the rules of an earlier epoch. */
const undoByStore = new WeakMap<Service, () => void>();

/**
 * Gives the key-value store the access rules of a genesis, if it has any. Replicas, audits and exports must
 * call this before they execute commands.
 */
export function applyAccessRules(service: Service, { access }: Genesis): void {
  undoByStore.get(service)?.();
  undoByStore.delete(service);
  if (access === undefined) return;
  if (!(service instanceof KeyValue)) throw notKeyValueStoreError();
  const keysOf = (clients: readonly string[]) => clients.map((key) => toDigest(fromHex(key)));
  const undo = service.restrict(
    access.map(({ clients, ...granted }) => ({
      clients: clients.includes(ANYONE) ? ANYONE : keysOf(clients),
      ...granted,
    })),
  );
  undoByStore.set(service, undo);
}

/** Whether a client, by its key in hex, may read every key of the store. */
export function mayReadAll({ access }: Genesis, client: string): boolean {
  const grantsAll = ({ clients, read, write }: GenesisAccessRule): boolean =>
    (clients.includes(client) || clients.includes(ANYONE)) && [...read, ...write].includes("");
  return access === undefined || access.some(grantsAll);
}

/**
 * Returns a function that gives the prefixes under which a client may write. Without rules, that is the
 * prefix of all keys.
 */
export function writablePrefixesOf({ access }: Genesis): (client: string) => readonly string[] {
  if (access === undefined) return () => [""];
  const rules = access.map(({ clients, write }) => ({ clients: new Set(clients), write }));
  return (client) =>
    rules.flatMap(({ clients, write }) => (clients.has(client) || clients.has(ANYONE) ? write : []));
}

/** The refusal of access rules for a service of the user. */
export function notKeyValueStoreError(): ConfigurationError {
  return new ConfigurationError(
    "access rules hold only for the built-in key-value store: leave out --program, or check context.caller in your service",
  );
}
