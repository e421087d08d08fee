// Founders do not trust each other, and each could read the keys of a signer in its own replica.

import { DEFAULT_PROTOCOL, trustsSigners } from "@destiny/core/catalogue";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { protocolOfGenesis } from "@destiny/node/genesis/check-genesis";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { nameReplicas } from "../changes/change-error.ts";

/** Throws {@link ConfigurationError} if the protocol trusts signers, and a founder's signer is embedded. */
export function checkFoundersSigners(genesis: Genesis): void {
  const embedded = genesis.replicas.filter(({ signer }) => !signer.external).map(({ id }) => id);
  if (embedded.length > 0 && trustsSigners(protocolOfGenesis(genesis)))
    throw embeddedSignerError(genesis.protocol, nameReplicas(embedded));
}

/** The refusal of a founding in which these `machines` have embedded signers that the protocol would trust. */
export function embeddedSignerError(protocol: string, machines: string): ConfigurationError {
  return new ConfigurationError(
    `the protocol ${protocol} trusts its signers, so one founder could break agreement with the embedded signer of ${machines}: ` +
      `make all cards with destiny keys --founding and no --protocol, which gives ${DEFAULT_PROTOCOL}, or give each an external signer with --signer`,
  );
}
