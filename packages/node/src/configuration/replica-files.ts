import { join } from "node:path";

/** Names of the files in a replica's folder. */
export const FILES = {
  settings: "replica.json",
  genesis: "genesis.json",
  key: "replica.key",
  tlsKey: "tls.key",
  data: "data",
  signer: "signer",
  /** A journal of idempotency keys. The gateway only checks that its answers have expired. */
  idempotency: "gateway.idempotency",
  /** The present and former identities of the gateway. */
  gatewayIdentities: "gateway.identities",
  /** While the replica runs: the local port and the secret with which `destiny data` asks it. */
  dataAccess: "data.access",
  /** The keys of a founder's embedded signer, until `destiny accept` binds them to a cluster. */
  unboundSigner: "signer.unbound",
  /** The key of a founder's auditor, until `destiny install` gives it to the backup. */
  auditorKey: "auditor.key",
  /** What `destiny accept` has written and not yet moved into place. */
  accepted: "accepted",
} as const;

/** Path of the file which says that the stored state differs from that of the peers. */
export function disagreementPath(dataDirectory: string): string {
  return join(dataDirectory, "disagreement.json");
}
