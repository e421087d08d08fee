import { existsSync } from "node:fs";
import { join } from "node:path";
import { SIGNER_CARD_FILE } from "@destiny/signer/card";
import type { HostPort } from "../genesis/genesis.ts";
import { APPROVALS_FILE } from "./approval-file.ts";

/**
 * Where a replica finds its external signer. The files may be absent, and are read when the replica connects.
 */
export interface ExternalSigner {
  /** The signer's card: a signed file with the signer's public keys and address. */
  readonly cardPath: string;
  readonly approvalsPath: string;
  /** If present, the replica connects here and not to the address in the signer's card. */
  readonly address: HostPort | undefined;
}

/**
 * The external signer of the keys in the folder `keys`, which is the replica's folder or its `next/`.
 * `address` is from `replica.json`.
 */
export function externalSignerIn(
  directory: string,
  keys: string,
  address: HostPort | undefined,
): ExternalSigner {
  // The address in `replica.json` is that of the present signer. During a rotation it must not be used for
  // the next signer, which runs at the same time.
  const isOthers = keys !== directory && existsSync(join(directory, SIGNER_CARD_FILE));
  return {
    cardPath: join(keys, SIGNER_CARD_FILE),
    approvalsPath: join(keys, APPROVALS_FILE),
    address: isOthers ? undefined : address,
  };
}
