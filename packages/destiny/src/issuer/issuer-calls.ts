import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { resultOf } from "@destiny/client/calls/operation-result";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import type { Issuer } from "@destiny/client/users/issuer";
import {
  decodeIssuerStatus,
  encodeUserOperation,
  type IssuerOperation,
  type IssuerStatus,
} from "@destiny/core/wire/clients/user-operations";
import { describeUserRefusal, userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { badArgument, DestinyError, hasCode, toDestinyError } from "../errors.ts";
import type { IssuerOptions } from "./types.ts";

/** The requests that an issuing key signs. All methods reject with a {@link DestinyError}. */
export class IssuerCalls {
  readonly #cluster: ClusterDescription;
  readonly #options: IssuerOptions;

  constructor(cluster: ClusterDescription, options: IssuerOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Resolves with the state before the operation. */
  async submit(issuer: Issuer, operation: IssuerOperation): Promise<IssuerStatus> {
    const bytes = encodeUserOperation(operation);
    const { timeoutMillis, onEpoch } = this.#options;
    const limits = timeoutMillis !== undefined && {
      deadlineMillis: timeoutMillis,
      connectMillis: timeoutMillis,
    };
    let client: Client | undefined;
    try {
      client = await openClient({ cluster: this.#cluster, signer: issuer.key, onEpoch, ...limits });
      const [outcome] = (await client.submit(bytes)).outcomes;
      const reason = outcome && userRefusalIn(outcome);
      if (reason === "key-in-use") throw badArgument(describeUserRefusal(reason));
      return decodeIssuerStatus(resultOf(outcome));
    } catch (error) {
      throw explained(toDestinyError(error), issuer);
    } finally {
      await client?.close();
    }
  }

  status(issuer: Issuer, user?: string): Promise<IssuerStatus> {
    return this.submit(issuer, { type: "status", organisation: issuer.organisation, user });
  }

  /** Resolves with the number of ended keys once `next` is in force, also if an earlier call has done that. */
  async replace(present: Issuer, next: Issuer, keepsUsers: boolean): Promise<number> {
    // A key that cannot sign would lock the organisation out.
    await next.sign(new Uint8Array(1));
    const { organisation } = present;
    const key = toDigest(next.key.publicKey);
    let before: IssuerStatus | undefined;
    try {
      before = await this.status(present);
      before = await this.submit(present, { type: "replace", organisation, key, keepsUsers });
    } catch (error) {
      if (!hasCode(error, "NOT_ADMITTED")) throw error;
      // Replicas may drop the replaced key before its reply has arrived.
      await this.status(next).catch((other) =>
        Promise.reject(hasCode(other, "NOT_ADMITTED") ? error : other),
      );
    }
    return keepsUsers ? 0 : (before?.keys ?? 0);
  }
}

function explained(error: unknown, { organisation, key }: Issuer): unknown {
  if (
    !(
      error instanceof DestinyError &&
      hasCode(error, "NOT_ADMITTED", "BAD_CERTIFICATE", "CERTIFICATE_EXPIRED")
    )
  )
    return error;
  return new DestinyError(
    "NOT_ADMITTED",
    `the key ${toHex(key.publicKey)} is not the issuing key of ${JSON.stringify(organisation)} in this cluster: it is not approved, or ` +
      "was replaced (see destiny issuers list). If your own replacement was interrupted, repeat it. If nobody in your organisation has " +
      "replaced the key, a thief has: run destiny issuers new NEW --from OLD, and have the administrators approve NEW at once",
    { cause: error.cause, mayHaveExecuted: error.mayHaveExecuted },
  );
}
