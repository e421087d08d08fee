import { CATALOGUE, findProtocol, type ProtocolFacts } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import type { Genesis, ProtocolFile } from "./genesis.ts";

/** What the genesis of n replicas records of a user's protocol; undefined for a built-in protocol. */
export function protocolFileOf(protocol: ProtocolFacts, n: number, slow: number): ProtocolFile | undefined {
  const { source, replies, fastPath } = protocol;
  if (source === undefined) return undefined;
  const { kind, c } = protocol.faults(n, slow);
  const isUsual = Array.from({ length: REPLICAS_MAX }, (_, i) => protocol.faults(i + 1, slow)).every(
    (other) => other.kind === kind && other.c === slow,
  );
  return {
    digest: source.digest,
    faults: kind,
    replies,
    ...(source.compose !== undefined && { compose: source.compose }),
    ...(fastPath === true && { fastPath }),
    ...(!isUsual && { fixed: { n, c } }),
  };
}

/**
 * The user's protocol that a genesis names. In a process that has not loaded the file, such as `destiny
 * status`, the protocol has the facts that the genesis records and cannot be run.
 */
export function ownProtocolOf(
  name: string,
  { digest, faults, fixed, replies, fastPath }: ProtocolFile,
): ProtocolFacts {
  const loaded = findProtocol(name);
  if (loaded?.source?.digest === digest) return loaded;
  return {
    name,
    summary: name,
    replies,
    faults: (n, slow) =>
      faults === "hybrid" ? FaultModel.hybrid(n) : FaultModel.byzantine(n, fixed?.c ?? slow),
    ...(fastPath === true && { fastPath }),
  };
}

/**
 * Throws {@link ConfigurationError} if the record of a user's protocol does not fit the rest of the genesis.
 */
export function checkProtocolFile({ protocol, protocolFile, replicas }: Genesis): void {
  if (protocolFile === undefined) return;
  if (!/^[a-z][a-z0-9-]{0,39}$/.test(protocol) || CATALOGUE.some(({ name }) => name === protocol))
    throw new ConfigurationError(`${JSON.stringify(protocol)} cannot be the name of a protocol in a file`);
  const { n = replicas.length } = protocolFile.fixed ?? {};
  if (n === replicas.length) return;
  throw new ConfigurationError(
    `${protocol} has a fault model of its own, so its cluster keeps ${n} replicas: replace a member, or export into a new cluster`,
  );
}
