import { SEALING_KEYS_MAX } from "@destiny/client/cluster-description";
import { localSealingKey } from "@destiny/node/configuration/sealing-file";
import { namesIn } from "@destiny/node/genesis/client-names";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";

/** Draws a key into the folder for each name of the genesis, up to the limit. Issuers come first. */
export async function withLocalSealingKeys(genesis: Genesis, directory: string): Promise<Genesis> {
  const { issuers, names } = genesis.admission;
  const owners = [...new Set([...namesIn({ issuers }), ...namesIn({ names })])].slice(0, SEALING_KEYS_MAX);
  const sealingKeys = mergeSealingKeys(
    await Promise.all(owners.map((name) => localSealingKey(directory, name))),
  );
  return sealingKeys === undefined ? genesis : { ...genesis, sealingKeys };
}
