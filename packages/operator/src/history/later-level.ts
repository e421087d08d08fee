// A replay ends with the last epoch whose feature level this version has. A later version may have added or changed
// any member of a description, except the part for clients, which has the level and the keys.
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { decodeDescription } from "@destiny/node/genesis/description";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { genesisShape } from "@destiny/node/genesis/shape";
import { isSameService } from "@destiny/runtime/program/program";
import { z } from "zod";

/** The first epoch of a history whose feature level this version lacks. */
export interface LaterEpoch {
  readonly epoch: number;
  readonly featureLevel: number;
  /** The last slot before that epoch. */
  readonly after: number;
}

const laterShape = z.object({
  client: z.object({ epoch: z.int(), featureLevel: z.int().gt(NEWEST_FEATURE_LEVEL) }),
  genesis: z.unknown().optional(),
});

/** Says why a replay has ended before an epoch, in a sentence without its full stop. */
export function describeLater({ epoch, featureLevel, after }: LaterEpoch): string {
  return `Epoch ${epoch} begins after slot ${after} with feature level ${featureLevel}, which needs a newer Destiny`;
}

/** Whether only a later version executes this feature level. */
export function isLaterLevel(featureLevel = 0): boolean {
  return featureLevel > NEWEST_FEATURE_LEVEL;
}

/**
 * The description of the epoch after `running`, as far as the end of `running` depends on it. Throws
 * `ConfigurationError` for an invalid description of a level that this version has.
 */
export function readNextEpoch(description: Uint8Array, running: Genesis): Genesis {
  const later = laterShape.safeParse(unlessMalformed(() => decodeJson(description))).data;
  if (later === undefined) return decodeDescription(description);

  const { epoch, featureLevel } = later.client;
  const known = knownPartOf(later.genesis, running);
  const { service = running.service } = known;
  // A raise leaves the running version as it is, however the later level records that version.
  const stays = isSameService(service ?? null, running.service ?? null);
  const { parameters, programDigest } = stays ? running : known;
  return { ...known, epoch, service, programDigest, parameters: { ...parameters, featureLevel } };
}

/** Drops the unknown members of a genesis. A member or parameter of an unknown form is taken from `running`. */
function knownPartOf(genesis: unknown, running: Genesis): Genesis {
  const known = Object(structuredClone(genesis));
  const issues = () => genesisShape.safeParse(known).error?.issues ?? [];
  for (const issue of issues())
    if (issue.code === "unrecognized_keys")
      for (const key of issue.keys) Reflect.deleteProperty(memberAt(known, issue.path), key);
  for (const { path } of issues()) {
    const parent = path[0] === "parameters" && path.length > 1 ? ["parameters"] : [];
    const name = path[parent.length] ?? "";
    Reflect.set(memberAt(known, parent), name, Reflect.get(memberAt(running, parent), name));
  }
  return genesisShape.safeParse(known).data ?? running;
}

function memberAt(root: object, path: readonly PropertyKey[]): object {
  return path.reduce<object>((value, name) => Reflect.get(value, name), root);
}
