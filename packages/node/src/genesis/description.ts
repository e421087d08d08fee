import { clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import type { Handover } from "@destiny/core/wire/members/handover";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { describeCluster } from "./describe-cluster.ts";
import { withoutFounding } from "./founding-data.ts";
import type { Genesis } from "./genesis.ts";
import { parseGenesis } from "./read-genesis.ts";

/**
 * The description of an epoch, as a change carries it: canonical JSON with the members `genesis` and
 * `client`. The second has the form of `client.json`, so that clients need not know the protocols. `next` has
 * `identity` and `epoch`, and no `start`.
 */
export function encodeDescription(next: Genesis): Uint8Array {
  // `slotsBefore` is left out, because it is unknown when the change is approved. The handover supplies it.
  const client = clusterDescriptionToJson({ ...describeCluster(next), slotsBefore: undefined });
  const json = { client, genesis: withoutFounding(next) };
  return encodeJson(JSON.parse(JSON.stringify(json)));
}

/** Reads the description of the epoch after `running`. Throws {@link ConfigurationError}. */
export type DescriptionReader = (bytes: Uint8Array, running: Genesis) => Genesis;

/** Reads and checks a description. Throws {@link ConfigurationError}. */
export function decodeDescription(bytes: Uint8Array): Genesis {
  const json = unlessMalformed(() => decodeJson(bytes)) as { readonly genesis?: unknown } | null;
  const next = parseGenesis(json?.genesis);
  if (next.epoch === undefined || next.start !== undefined || !sameBytes(encodeDescription(next), bytes))
    throw new ConfigurationError("the description of the next epoch is not as this version writes it");
  return next;
}

/** The configuration of the epoch that a verified handover begins. Throws {@link ConfigurationError}. */
export function genesisAfter({ approved, slot, state }: Handover): Genesis {
  const start = { slot, state: toHex(state) };
  return { ...decodeDescription(approved.change.description), start };
}
