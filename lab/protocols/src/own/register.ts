import { CATALOGUE, findProtocol, LOADED_PROTOCOLS, type Protocol } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { MessageTable } from "@destiny/core/wire/peers/message-table";
import { addMessages, MESSAGES } from "../frames.ts";

/**
 * Makes a user's protocol and its messages known to this process, so that `findProtocol`, frames, logs and
 * oracles treat it like a built-in one. Throws {@link ConfigurationError} if another protocol has its name or
 * one of its message numbers.
 */
export function registerProtocol(protocol: Protocol): void {
  const other = findProtocol(protocol.name);
  if (other === protocol) return;
  // A protocol that a program has defined may be replaced, as tests do to try variants. One from a file may
  // not.
  const isReplaceable = !CATALOGUE.some(({ name }) => name === protocol.name) && other?.source === undefined;
  if (other !== undefined && !isReplaceable) {
    const owner = other.source?.file ?? "a built-in protocol";
    throw new ConfigurationError(`the name "${protocol.name}" is taken by ${owner}: choose another`);
  }
  registerMessages(protocol.ordering.messages);
  LOADED_PROTOCOLS.set(protocol.name, protocol);
}

/** Makes a user's messages known to this process. Throws {@link ConfigurationError} if a number is taken. */
export function registerMessages(messages: MessageTable): void {
  for (const [kind, entry] of Object.entries(messages)) {
    const other = MESSAGES[Number(kind)];
    if (entry === undefined || other === undefined || other === entry) continue;
    throw new ConfigurationError(
      `the number ${kind} of the message ${entry.name} is taken by the message ${other.name} of another protocol: ` +
        "protocols that run in one command need different numbers",
    );
  }
  addMessages(messages);
}
