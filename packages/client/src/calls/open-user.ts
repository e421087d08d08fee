import { encodeUserOperation, type UserOperation } from "@destiny/core/wire/clients/user-operations";
import { CertifiedUser } from "../users/certified-user.ts";
import type { ClientKey } from "../users/client-key.ts";
import { fetchRegistration } from "../users/fetch-registration.ts";
import { UserRefusedError } from "../users/user-errors.ts";
import type { Client } from "./client.ts";
import type { ConnectOptions, SubmitOptions } from "./connect-options.ts";
import { resultOf } from "./operation-result.ts";

/** The user that the option `certificate` names, if there is one. The first certificate may take `millis`. */
export async function openUser(
  { cluster, certificate, seed, signer, log }: ConnectOptions,
  key: ClientKey,
  millis: number,
): Promise<CertifiedUser | undefined> {
  if (certificate === undefined) return undefined;
  if (seed === undefined && signer === undefined)
    throw new RangeError("a certificate needs the key that it certifies: pass the option key too");
  const owner = { cluster: cluster.cluster, key };
  const registration = await fetchRegistration(certificate, owner, millis);
  const fetch = typeof certificate === "function" ? () => fetchRegistration(certificate, owner) : undefined;
  return new CertifiedUser(registration, { fetch, warn: log });
}

/** Executes an operation of a certified key. Rejects like `Client.submit`, or with {@link UserRefusedError}. */
export async function submitAsUser(
  client: Client,
  operation: UserOperation,
  options?: SubmitOptions,
): Promise<void> {
  const [outcome] = (await client.submit(encodeUserOperation(operation), options)).outcomes;
  resultOf(outcome);
}

/** Ends the client's certified key in the cluster, and then the client. */
export async function signOut(client: Client): Promise<void> {
  try {
    await submitAsUser(client, { type: "signOut" });
  } catch (error) {
    // The replicas may drop the key before its reply has left, or it has ended before.
    if (!(error instanceof UserRefusedError && ["signed-out", "revoked"].includes(error.reason))) throw error;
  }
  client.key.user?.onRefused("signed-out");
}
