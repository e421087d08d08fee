import type { Digest } from "@destiny/core/kernel/ids";
import { type ClientId, identityOf } from "@destiny/core/wire/clients/client-id";
import { type Refusal, RefusalCode } from "@destiny/core/wire/clients/reply";
import { describeUserRefusal, userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { describeRefusal, UNLISTED_REASON } from "../client-errors.ts";

/** Maximum number of clients that share one connection. */
export const CLIENTS_PER_CONNECTION_MAX = 256;

/** The limits at which a replica refuses a hello, with their numbers on the wire. */
export const ConnectionLimit = {
  Connections: 1,
  Clients: 2,
  ClientsPerConnection: 3,
  Registrations: 4,
} as const;
export type ConnectionLimit = (typeof ConnectionLimit)[keyof typeof ConnectionLimit];

/**
 * The refusal of a hello at a limit. A hello has no timestamp and no coordinator, so these two fields carry
 * the value and the number of the limit.
 */
export function refusalAtLimit(client: Digest, limit: ConnectionLimit, value: number): Refusal {
  return { type: "refusal", client, code: RefusalCode.Busy, timestamp: value, coordinator: limit };
}

/** Stands in the place of the coordinator in the refusal of a hello that lacks a valid signature. */
const UNSIGNED = 1;

/** The refusal of a hello that lacks a valid signature. */
export function refusalAsUnsigned(client: Digest, code: RefusalCode): Refusal {
  return { type: "refusal", client, code, timestamp: 0, coordinator: UNSIGNED };
}

/** A replica has refused a hello, or has dropped a client. */
export class RefusedHelloError extends Error {
  readonly #refusal: Refusal;

  constructor(refusal: Refusal) {
    super(describeRefusedHello(refusal));
    this.#refusal = refusal;
  }

  /** The reason for one client of the closed connection, which must not take another key's refusal for its own. */
  seenBy(client: ClientId): Error {
    const { code, client: refused } = this.#refusal;
    if (code !== RefusalCode.NotAdmitted || identityOf(client) === identityOf(refused)) return this;
    return new Error("the replica has refused another client of a shared connection");
  }
}

/** Says why a replica refused a hello. */
function describeRefusedHello(refusal: Refusal): string {
  const { code, timestamp: value, coordinator: limit } = refusal;
  const ofUser = userRefusalIn(refusal);
  if (ofUser !== undefined) return describeUserRefusal(ofUser);
  if (code !== RefusalCode.Busy && limit === UNSIGNED)
    return "the replica demands a hello that is signed for this connection";
  if (code === RefusalCode.NotAdmitted) return UNLISTED_REASON;
  if (code !== RefusalCode.Busy) return describeRefusal(code);
  switch (limit) {
    case ConnectionLimit.Connections:
      return (
        `the replica has reached its limit of ${value} client connections ` +
        "(limits.clientConnectionsMax in replica.json, or the open-file limit of its process)"
      );
    case ConnectionLimit.Clients:
      return `the replica has reached its limit of ${value} connected clients`;
    case ConnectionLimit.ClientsPerConnection:
      return `the connection has reached its limit of ${value} clients`;
    case ConnectionLimit.Registrations:
      return "the cluster has not yet registered the certificate: it is busy, too few replicas run, or their clocks disagree";
    default:
      return "the replica has reached its limit of client connections (limits.clientConnectionsMax in replica.json)";
  }
}
