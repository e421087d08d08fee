import { findProtocol } from "@destiny/core/catalogue";
import { writeProtocolMemory } from "@destiny/node/configuration/protocol-memory";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { flawOfProtocolFile } from "@destiny/node/protocols/cluster-protocol";
import { UsageError } from "../output/failure.ts";

/**
 * Makes an existing cluster remember the file that `--protocol` has named, which may have moved but not
 * changed.
 */
export function adoptProtocolFile(directory: string, genesis: Genesis): void {
  const file = findProtocol(genesis.protocol)?.source?.file;
  if (file === undefined) return;
  const flaw = flawOfProtocolFile(genesis, file);
  if (flaw !== null) throw new UsageError(flaw);
  writeProtocolMemory(directory, file);
}
