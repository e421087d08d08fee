/** Names of the files in a replica's folder. */
export const FILES = {
  settings: "replica.json",
  genesis: "genesis.json",
  key: "replica.key",
  tlsKey: "tls.key",
  data: "data",
  signer: "signer",
  /** The gateway's idempotency keys and their answers. */
  idempotency: "gateway.idempotency",
  /** The keys of a founder's embedded signer, until `destiny accept` binds them to a cluster. */
  unboundSigner: "signer.unbound",
  /** What `destiny accept` has written and not yet moved into place. */
  accepted: "accepted",
} as const;
