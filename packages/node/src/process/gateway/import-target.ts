import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { DeadlineError, OverloadedError, RemovedError } from "@destiny/client/client-errors";
import { digestOfKey, saltOf, saltOfCaller } from "@destiny/client/idempotency-key";
import { callerOf } from "@destiny/client/users/client-key";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import {
  encodeKeyedCommand,
  LIBRARY_FINGERPRINT,
} from "@destiny/core/replica/state/idempotency/keyed-command";
import { encodeNote } from "@destiny/core/replica/state/idempotency/note";
import type { ServiceDescription } from "@destiny/core/service/interface/service-description";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { askFacts } from "../facts/ask-facts.ts";

/** What an import needs of a cluster. */
export interface Target {
  readonly cluster: string;
  readonly caller: string;
  readonly roles: readonly string[];
  readonly service: Pick<ServiceDescription, "name" | "version" | "functions">;
  /**
   * Makes one attempt of a command with an idempotency key. The outcome has `first` if the cluster has recorded
   * it. A text says why there is no outcome yet.
   */
  send(key: string, body: string, keepSeconds: number): Promise<Outcome | string>;
  /**
   * Makes one attempt to read a note that the caller shares with colleagues. A `text` sets the note if there is
   * none.
   */
  note(name: string, roles: readonly string[], text: string): Promise<Outcome | string>;
}

/**
 * Connects an import to a cluster until `use` has ended. The public connection would hide the certified schemas,
 * and whether a refusal is recorded.
 */
export async function withImportTarget(
  options: Parameters<typeof openClient>[0] & { readonly seed: Uint8Array; readonly deadlineMillis: number },
  use: (target: Target) => Promise<void>,
): Promise<void> {
  const client = await openClient(options);
  try {
    client.calls.configure({ isOrdered: true });
    await use(await targetOf(client, options.seed, options.deadlineMillis));
  } finally {
    await client.close();
  }
}

async function targetOf(client: Client, seed: Uint8Array, deadlineMillis: number): Promise<Target> {
  const { key } = client;
  const salt = key.user === undefined ? saltOf(seed) : saltOfCaller(callerOf(key));
  let clockLag = 0;
  const attempt = async (operation: Uint8Array): Promise<Outcome | string> => {
    try {
      const { reply, position } = await client.calls.execute(operation, { deadlineMillis });
      return present(reply.outcomes[position], "a reply has an outcome for each command");
    } catch (error) {
      if (canPass(error)) return error.message;
      throw error;
    }
  };
  const note: Target["note"] = (name, roles, text) =>
    attempt(
      encodeNote({
        key: digestOfKey("destiny import", name),
        roles: [...roles].sort(),
        content: Buffer.from(text),
      }),
    );
  return {
    service: await serviceOf(client, deadlineMillis),
    cluster: toHex(client.cluster.cluster),
    caller: toHex(callerOf(key)),
    roles: key.user?.registration.certificate.roles ?? [],
    note,
    async send(name, body, keepSeconds) {
      const command = encodeKeyedCommand({
        key: digestOfKey(salt, name),
        former: [],
        fingerprint: LIBRARY_FINGERPRINT,
        asksPosition: true,
        keepSeconds,
        notAfter: Date.now() + clockLag + deadlineMillis,
        body: Buffer.from(body),
      });
      const outcome = await attempt(command);
      if (typeof outcome === "string" || outcome.ok || outcome.code !== OutcomeCode.AttemptTooOld)
        return outcome;
      clockLag = Math.max(0, Number(outcome.text) - Date.now());
      return "a call was late by the replicas' clocks";
    },
  };
}

function canPass(error: unknown): error is Error {
  return (
    error instanceof OverloadedError || (error instanceof DeadlineError && !(error instanceof RemovedError))
  );
}

async function serviceOf(client: Client, deadlineMillis: number): Promise<Target["service"]> {
  const signal = AbortSignal.timeout(deadlineMillis);
  const facts = await askFacts(client, undefined, signal).catch((error: unknown) => {
    throw signal.aborted ? new Error("too few replicas describe the service: see destiny status") : error;
  });
  if (facts.kind === "functions") return facts;
  throw new ConfigurationError(
    "an import needs a service that defineService made, in a cluster with proven replies",
  );
}
