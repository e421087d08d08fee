import { quoteName, readName } from "@destiny/node/genesis/client-names";
import type { ExistingKeys } from "@destiny/operator/founding/create-organisation";
import { idsOf } from "../change/administrators.ts";
import { UsageError } from "../output/failure.ts";
import { readIssuers } from "../users/issuer-arguments.ts";
import { readSealingKey } from "../users/sealing-arguments.ts";

/** The options that put keys on a card without generating them. */
export interface ExistingKeyOptions {
  readonly organisation?: string;
  readonly admin?: string;
  readonly issuer?: string | false;
  readonly sealingKey?: string;
}

/** Reads `--admin`, `--issuer` and `--sealing-key`. */
export async function existingKeysOf({
  organisation = "",
  admin,
  issuer,
  sealingKey,
}: ExistingKeyOptions): Promise<ExistingKeys> {
  const [administrator, ...more] = admin === undefined ? [] : idsOf(admin);
  if (more.length > 0) throw new UsageError("a card names one administrator: give --admin one id");
  return {
    administrator,
    issuer: issuer && ownIssuer(issuer, organisation),
    sealingKey: sealingKey && (await ownSealingKey(sealingKey, organisation)),
  };
}

function ownIssuer(word: string, organisation: string): string {
  const name = readName(organisation, "--organisation");
  const [[named, key] = [], ...more] = Object.entries(readIssuers([word]));
  if (named === name && key !== undefined && more.length === 0) return key;
  throw new UsageError(
    `a card speaks only for its own organisation: give --issuer the issuer of ${quoteName(name)}`,
  );
}

async function ownSealingKey(word: string, organisation: string): Promise<string> {
  const name = readName(organisation, "--organisation");
  const key = await readSealingKey(word);
  if (key.organisation === name) return key.recipient;
  throw new UsageError(
    `a card speaks only for its own organisation: give --sealing-key the key of ${quoteName(name)}`,
  );
}
