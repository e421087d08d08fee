import { isDeepStrictEqual } from "node:util";
import type { MemberAddresses } from "@destiny/client/epochs/epoch-messages";
import type { MemberCard } from "@destiny/node/configuration/member-card";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { partsOf } from "@destiny/node/genesis/owners";
import { type Quota, quotaOf } from "@destiny/node/genesis/quota";
import { mergeSealingKeys } from "@destiny/node/genesis/sealing-keys";
import type { Outline } from "@destiny/runtime/program/version-file/outline";
import { type ClientsIntent, nextClients } from "./next-clients.ts";
import { type Admission, isAdmitted } from "./organisations/admit.ts";
import { areRecorded, type Recording } from "./organisations/records.ts";
import { isRetired, type Retirement } from "./organisations/retire.ts";
import { type Upgrade, upgraded } from "./upgraded.ts";

/** The keys that approve changes, in hex, and how many of them must. */
export type AdministratorKeys = NonNullable<Genesis["administrators"]>;

/** The auditors that change together with a member. */
export interface AuditorChanges {
  /** Keys on the server of the card. They take the place of the keys that were on that member's server. */
  readonly addedAuditors?: readonly string[];
  readonly removedAuditors?: readonly string[];
}

/** What an operator wants to change. `member` is a member number. */
export type Intent = Subject & {
  /** The organisation that owns the machine and the keys that the change adds. */
  readonly owner?: string | undefined;
  /** All sealing keys of the next epoch. If absent, the keys stay. */
  readonly sealingKeys?: Genesis["sealingKeys"];
};

type Subject =
  | Admission
  | Retirement
  | Recording
  /** Another machine takes the member's number. */
  | ({ readonly type: "replace"; readonly member: number; readonly card: MemberCard } & AuditorChanges)
  /** The member keeps its machine and its addresses, and gets the card's keys. */
  | ({ readonly type: "rotate"; readonly member: number; readonly card: MemberCard } & AuditorChanges)
  | ({ readonly type: "add"; readonly card: MemberCard } & AuditorChanges)
  | ({ readonly type: "remove"; readonly member: number } & AuditorChanges)
  | { readonly type: "move"; readonly member: number; readonly addresses: MemberAddresses }
  | { readonly type: "clients"; readonly change: ClientsIntent }
  | {
      readonly type: "history";
      readonly history: Genesis["history"];
      readonly servers?: Genesis["auditorServers"];
    }
  /** Only `sealingKeys` changes. */
  | { readonly type: "sealing-keys" }
  | { readonly type: "quota"; readonly quota: Quota }
  | { readonly type: "admins"; readonly administrators: AdministratorKeys }
  | ({
      readonly type: "upgrade";
      /** The modules behind `programDigest`, if that is the digest of a version file. */
      readonly modules?: Outline | undefined;
    } & Upgrade);

/** The members whose machines the intent removes or alters. */
export function membersOf(current: Genesis, intent: Intent): readonly number[] {
  if (intent.type === "retire") return partsOf(current, intent.name).replicas;
  return "member" in intent ? [intent.member] : [];
}

/** The addresses of a replica or of a card, without its other fields. */
export function addressesOf({ mesh, client, http, status }: MemberAddresses): MemberAddresses {
  return { mesh, client, http, status };
}

/**
 * Whether the `current` epoch already has the change that `intent` asks for, for example because an
 * interrupted command has had its effect.
 */
export function isInForce(epochs: readonly Genesis[], current: Genesis, intent: Intent): boolean {
  const find = ({ replicas }: Genesis) =>
    replicas.find((replica) => "member" in intent && memberOf(replica) === intent.member);
  const replica = find(current);
  switch (intent.type) {
    case "admit":
      return isAdmitted(current, intent.organisation);
    case "retire":
      return isRetired(epochs, current, intent.name);
    case "record":
      return areRecorded(current, intent.records);
    case "replace":
    case "rotate":
      return replica?.hostKey === intent.card.hostKey;
    case "add":
      return current.replicas.some(({ hostKey }) => hostKey === intent.card.hostKey);
    case "remove":
      return replica === undefined && epochs.some((epoch) => find(epoch) !== undefined);
    case "move":
      return replica !== undefined && isDeepStrictEqual(addressesOf(replica), addressesOf(intent.addresses));
    case "admins": {
      const { keys = [], threshold } = current.administrators ?? {};
      const wanted = intent.administrators;
      return threshold === wanted.threshold && isDeepStrictEqual(new Set(keys), new Set(wanted.keys));
    }
    case "clients": {
      const { admission, access } = nextClients(epochs, current, intent.change);
      return isDeepStrictEqual([admission, access], [current.admission, current.access]);
    }
    case "history":
      return (
        isDeepStrictEqual(intent.history, current.history) &&
        Object.entries(intent.servers ?? {}).every(
          ([key, member]) => current.auditorServers?.[key] === member,
        )
      );
    case "sealing-keys":
      return isDeepStrictEqual(mergeSealingKeys(intent.sealingKeys), current.sealingKeys);
    case "quota":
      return isDeepStrictEqual(quotaOf(intent.quota), quotaOf(current.parameters));
    case "upgrade":
      return isDeepStrictEqual(upgraded(current, intent), current);
  }
}
