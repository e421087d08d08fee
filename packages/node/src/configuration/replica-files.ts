/** Names of the files in a replica's folder. */
export const FILES = {
  settings: "replica.json",
  genesis: "genesis.json",
  key: "replica.key",
  tlsKey: "tls.key",
  data: "data",
  signer: "signer",
} as const;
