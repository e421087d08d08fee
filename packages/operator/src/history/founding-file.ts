import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { checkFounding } from "@destiny/node/genesis/founding-data";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { FOUNDING_NAME } from "@destiny/node/host/history/version-source";
import { lacksFounding } from "@destiny/runtime/program/epoch-terms";
import { replaceFile } from "@destiny/system/files/replace-file";
import { fetchFirst, type VersionReader } from "../changes/fetch-version.ts";

/** The founding data in a follower's folder. The history's genesis has only its digest. */
const FILE = "founding.json";

/** Saves the founding data in a follower's folder, if the folder needs it and a replica gives it. */
export async function fetchFounding(
  reader: VersionReader,
  genesis: Genesis,
  dir: string,
  signal: AbortSignal,
): Promise<void> {
  if (!needsFounding(genesis) || existsSync(join(dir, FILE))) return;
  const found = await fetchFirst({ reader, name: FOUNDING_NAME, signal }, (text) => parse(text, genesis));
  if (found !== null) replaceFile(join(dir, FILE), JSON.stringify(found.founding), 0o600);
}

/** The genesis with the founding data from a follower's folder. Throws {@link ConfigurationError}. */
export function withFoundingIn(dir: string, genesis: Genesis): Genesis {
  if (!needsFounding(genesis)) return genesis;
  const path = join(dir, FILE);
  const founded = unlessFailing(() => parse(readFileSync(path, "utf8"), genesis));
  if (founded !== undefined) return founded;
  throw new ConfigurationError(
    `${path} is missing, or is not the cluster's founding data: delete it and run destiny follow again, or copy the file of --with there`,
  );
}

function needsFounding(genesis: Genesis): boolean {
  return lacksFounding(genesis) && genesis.start === undefined;
}

function parse(text: string, genesis: Genesis): Genesis {
  const founded = { ...genesis, founding: JSON.parse(text) as Json };
  checkFounding(founded);
  return founded;
}
