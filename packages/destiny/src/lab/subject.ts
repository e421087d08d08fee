import type { Protocol } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Composition, ProtocolDefinition } from "@destiny/core/own/definition";
import { faultsOf } from "@destiny/node/genesis/check-genesis";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { composeProtocol, isProtocolDefinition } from "@destiny/protocols/own/define-protocol";
import { registerProtocol } from "@destiny/protocols/own/register";
import { tryProtocol } from "@destiny/protocols/own/try-protocol";

/** Which cluster runs a protocol. */
export interface ClusterChoice {
  /** How an agreement runs; with one primary if absent. */
  readonly compose?: Composition;
  /** The smallest number of which one may fail, if absent. */
  readonly replicas?: number;
}

/** The protocol of a definition or of a built-in name, registered in this process, and the cluster's size. */
export function subjectOf(
  chosen: ProtocolDefinition | string,
  { compose, replicas }: ClusterChoice,
): { readonly protocol: Protocol; readonly n: number } {
  const protocol = typeof chosen === "string" ? builtIn(chosen, compose) : own(chosen, compose);
  return { protocol, n: faultsOf(protocol, replicas ?? fewestOf(protocol.faults), 0).n };
}

/** The smallest number of replicas of which one may fail. */
export function fewestOf(faults: Protocol["faults"]): number {
  let n = 1;
  while (faults(n, 0).f < 1) n += 1;
  return n;
}

function builtIn(name: string, compose: Composition | undefined): Protocol {
  const found = ALL_PROTOCOLS.find((protocol) => protocol.name === name);
  if (found === undefined)
    throw new ConfigurationError(
      `no built-in protocol is called "${name}": choose one of ${ALL_PROTOCOLS.map((each) => each.name).join(", ")}`,
    );
  if (compose !== undefined) throw new ConfigurationError(`${name} is a whole protocol: leave out compose`);
  return found;
}

function own(definition: ProtocolDefinition, compose: Composition | undefined): Protocol {
  if (!isProtocolDefinition(definition))
    throw new ConfigurationError("give what defineProtocol returns, or the name of a built-in protocol");
  const protocol = composeProtocol(definition, compose);
  tryProtocol(protocol);
  registerProtocol(protocol);
  return protocol;
}
