/** Names of the files beside the replicas' folders. */
export const CLUSTER_FILES = {
  genesis: "genesis.json",
  client: "client.json",
  clientKey: "client.key",
  adminKey: "admin.key",
  token: "token",
  issuerKey: "issuer.key",
  sealingKey: "sealing.key",
} as const;
