import type { Protocol } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import type { Composition, ProtocolSource } from "@destiny/core/own/definition";
import { guardSimulation } from "./guard-simulation.ts";
import { loadProtocol, protocolFilesOf } from "./load-protocol.ts";

/**
 * Loads a protocol for a command that simulates. The file's code may then not use clocks or randomness, and
 * an endless loop in it ends the process. Every process that this one forks loads the same protocol before
 * its own program starts.
 */
export async function loadForSimulation(file: string, compose?: Composition): Promise<Protocol> {
  guardSimulation(protocolFilesOf(file));
  const protocol = await loadProtocol(file, compose);
  const preload = `await (await import(${JSON.stringify(import.meta.url)})).loadLikeParent(${JSON.stringify(protocol.source)});`;
  process.execArgv.push(`--import=data:text/javascript,${encodeURIComponent(preload)}`);
  return protocol;
}

/**
 * Loads in a forked process the protocol that its parent has loaded, or ends the process with the reason.
 *
 * @public
 */
export async function loadLikeParent({ file, compose, digest }: ProtocolSource): Promise<void> {
  try {
    guardSimulation(protocolFilesOf(file));
    const { source } = await loadProtocol(file, compose);
    if (source?.digest !== digest)
      throw new ConfigurationError(`${file} was changed during the run: start again`);
  } catch (error) {
    process.stderr.write(`destiny: ${errorText(error)}\n`);
    process.exit(2);
  }
}
