import { dirname, resolve } from "node:path";
import { LOADED_PROTOCOLS } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readProtocolMemory, writeProtocolMemory } from "../configuration/protocol-memory.ts";
import { checkProvable } from "../genesis/check-genesis.ts";
import type { Genesis } from "../genesis/genesis.ts";
import { digestOfFiles, isFile, sourceFilesOf } from "./source-files.ts";

const DIGEST_DIGITS_SHOWN = 12;

/** Loads the code and the messages of the protocols that only serve for comparisons. */
export async function loadComparisonProtocols(): Promise<void> {
  await import("@destiny/protocols/catalogue");
}

/** Loads the comparison protocols, unless this process has the code of the named protocol. */
export async function loadNamedProtocol(name: string): Promise<void> {
  if (!LOADED_PROTOCOLS.has(name)) await loadComparisonProtocols();
}

/**
 * Loads the protocol that a replica's genesis names. The file of a user's protocol is the `named` one,
 * or else the one that the replica's folder or the cluster's folder around it remembers. Throws
 * {@link ConfigurationError}, before any of the file's code runs, if the file is not the cluster's.
 */
export async function loadClusterProtocol(
  { directory, genesis }: { readonly directory: string; readonly genesis: Genesis },
  named?: string,
): Promise<void> {
  const { protocol, protocolFile } = genesis;
  if (protocolFile === undefined) {
    await loadNamedProtocol(protocol);
    if (named === undefined) return checkProvable(genesis);
    throw new ConfigurationError(`the cluster runs the built-in protocol ${protocol}: leave out --protocol`);
  }
  const own = named === undefined ? readProtocolMemory(directory) : undefined;
  const paths = named === undefined ? [own, readProtocolMemory(dirname(directory))] : [resolve(named)];
  const file = paths.find((path) => flawOfProtocolFile(genesis, path) === null);
  if (file === undefined)
    throw new ConfigurationError(`${flawOfProtocolFile(genesis, paths[0] ?? paths[1])}`);
  const { loadProtocol } = await import("./load-protocol.ts");
  const { name } = await loadProtocol(file, protocolFile.compose);
  if (name !== protocol)
    throw new ConfigurationError(`${file} has the protocol ${name}, and the cluster runs ${protocol}`);
  try {
    if (file !== own) writeProtocolMemory(directory, file);
  } catch {
    // A read-only folder cannot store the path. The operator must then name the file at every start.
  }
}

/** Why a file is not the one whose protocol the genesis records; null if it is. */
export function flawOfProtocolFile(
  { protocol, protocolFile }: Genesis,
  file: string | undefined,
): string | null {
  const runs = `the cluster runs the protocol ${protocol} from a file`;
  if (file === undefined) return `${runs}: name that file with --protocol FILE`;
  if (!isFile(file)) return `${runs}, and ${file} is missing: name the file with --protocol FILE`;
  const digest = digestOfFiles(sourceFilesOf(file));
  if (digest === protocolFile?.digest) return null;
  return (
    `${runs} with the digest ${protocolFile?.digest.slice(0, DIGEST_DIGITS_SHOWN)}, and ${file} with its imports has ` +
    `${digest.slice(0, DIGEST_DIGITS_SHOWN)}: name the file that the cluster was made with by --protocol FILE, or make a new cluster`
  );
}
