import type { AgreementProtocol } from "@destiny/core/agreement/agreement";
import type { Protocol } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { dqbft } from "@destiny/core/ordering/dqbft/dqbft";
import type { OrderingProtocol } from "@destiny/core/ordering/orderer";
import type { AgreementDefinition, Composition, ProtocolDefinition } from "@destiny/core/own/definition";
import { rcc } from "../rcc/rcc.ts";
import { single } from "../single/single.ts";
import { checkAgreement, checkDefinition, checkOrderer } from "./check-definition.ts";

const definedProtocols = new WeakSet<object>();

const ORDERING_BY_COMPOSITION: Readonly<
  Record<Composition, (agreement: AgreementProtocol) => OrderingProtocol>
> = {
  single,
  dqbft: (agreement) => dqbft({ disseminate: agreement, order: agreement }),
  rcc,
};

/** Defines a user's protocol. Throws `ConfigurationError` for a mistake in its name, members or messages. */
export function defineProtocol<Definition extends ProtocolDefinition>(definition: Definition): Definition {
  checkDefinition(definition);
  definedProtocols.add(definition);
  return definition;
}

/** Whether {@link defineProtocol} has returned this value. */
export function isProtocolDefinition(value: unknown): value is ProtocolDefinition {
  return typeof value === "object" && value !== null && definedProtocols.has(value);
}

/**
 * Builds the protocol that a cluster runs from a definition. With one primary the protocol has the
 * definition's name, and otherwise a name such as `dqbft-NAME`.
 */
export function composeProtocol(definition: ProtocolDefinition, compose?: Composition): Protocol {
  const { name, summary = name, replies = "plain", fastPath, macs } = definition;
  const common = {
    faults: faultsOfDefinition(definition),
    replies,
    ...(fastPath === true && { fastPath }),
    ...(macs === true && { macs }),
  };
  if (definition.agreement === undefined) {
    if (compose === undefined)
      return { ...common, name, summary, ordering: withCheckedOrderer(name, definition.ordering) };
    throw new ConfigurationError(
      `${name} is a whole protocol, and only an agreement can be composed: leave out --compose`,
    );
  }
  const ordering = ORDERING_BY_COMPOSITION[compose ?? "single"](agreementOf(definition));
  if (compose === undefined || compose === "single") return { ...common, name, summary, ordering };
  return {
    ...common,
    name: `${compose}-${name}`,
    summary: `${compose.toUpperCase()} over ${summary}`,
    ordering,
  };
}

/** The fault model of a definition, for n replicas of which `slow` may be slow. */
export function faultsOfDefinition({
  faults = "byzantine",
  fastPath,
}: ProtocolDefinition): Protocol["faults"] {
  if (typeof faults === "function") return faults;
  if (faults === "hybrid") return (n) => FaultModel.hybrid(n);
  return (n, slow) => FaultModel.byzantine(n, fastPath === true ? slow : 0);
}

/**
 * The agreement protocol of a definition. Every instance is checked for missing members when it is created.
 */
export function agreementOf({ name, agreement }: AgreementDefinition): AgreementProtocol {
  return {
    ...agreement,
    name,
    messages: agreement.messages,
    create: (context) => checkAgreement(agreement.create(context)),
    checks: agreement.checks.bind(agreement),
  };
}

function withCheckedOrderer(name: string, ordering: Omit<OrderingProtocol, "name">): OrderingProtocol {
  const { messages } = ordering;
  return { name, ...ordering, messages, create: (context) => checkOrderer(ordering.create(context)) };
}
