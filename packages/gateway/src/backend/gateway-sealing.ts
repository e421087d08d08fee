// For whom a gateway uses its organisation's sealing key.

import type { Client } from "@destiny/client/calls/client";
import { publicKeysOf } from "@destiny/client/calls/client-sealing";
import { holderOf } from "@destiny/client/calls/key-holder";
import type { KeyOpener, Keyring } from "@destiny/client/sealed/key-opener";
import type { Digest } from "@destiny/core/kernel/ids";
import type { PublicKeys } from "@destiny/core/service/values/declared/sealed-value";
import type { User } from "@destiny/core/wire/clients/user-id";
import type { KeyHolder } from "@destiny/core/wire/clients/user-operations";
import { toHex } from "@destiny/core/wire/hex";
import { HttpError } from "../http/http-error.ts";

/** The secret keys of the gateway's organisation. */
export interface OwnKeys {
  current(): Promise<Keyring & { readonly organisation: string }>;
}

/** How a gateway seals and opens for the caller of one request. */
export interface CallerSealing {
  /** The caller's `callerName`, or without a name its key. */
  readonly writer: string;
  readonly publicKeys: PublicKeys;
  readonly opener: KeyOpener;
}

/** Asks the cluster for each request, so that a caller who has lost its admission opens nothing. */
export function sealingOf(
  client: Client,
  keys: OwnKeys | undefined,
): (deadlineMillis: number) => Promise<CallerSealing> {
  return async (deadlineMillis) => {
    const holder = await holderOf(client, client.id, { deadlineMillis });
    const certified = client.key.user?.registration.certificate;
    const publicKeys = await publicKeysOf(client, deadlineMillis);
    return {
      writer: certified?.organisation ?? (typeof holder === "string" ? holder : toHex(client.id)),
      publicKeys,
      opener: openerOf(keys, certified && confirmed(certified, holder), async () => publicKeys),
    };
  };
}

/** Gives the opener of a page whose key the gateway has certified for `user`. */
export type PageOpeners = (key: Digest, user: User) => Promise<KeyOpener>;

/** `client` has a key of the organisation. */
export function pageOpeners(client: Client, keys: OwnKeys | undefined, deadlineMillis: number): PageOpeners {
  return async (key, user) =>
    openerOf(keys, confirmed(user, await holderOf(client, key, { deadlineMillis })), () =>
      publicKeysOf(client, deadlineMillis),
    );
}

/**
 * The cluster can only take rights away. Otherwise the administrators could approve an issuer of their own for
 * the organisation, and open its earlier values.
 */
function confirmed({ organisation, user, roles }: User, holder: KeyHolder): User {
  if (typeof holder === "string" || holder?.organisation !== organisation || holder.user !== user)
    throw new HttpError(403, "forbidden", "The cluster knows this key as that of another caller.");
  return { organisation, user, roles: roles.filter((role) => holder.roles.includes(role)) };
}

/** Without a user, the caller acts with the gateway's listed key, and so for the whole organisation. */
function openerOf(
  keys: OwnKeys | undefined,
  user: User | undefined,
  approved: () => Promise<PublicKeys>,
): KeyOpener {
  const fileKeys: KeyOpener["fileKeys"] = async (headers) => {
    const keyring = await keys?.current();
    if (keyring !== undefined && (user ?? keyring).organisation === keyring.organisation)
      return keyring.openerFor(user).fileKeys(headers, approved);
    const message =
      "This gateway lacks the sealing key of the caller's organisation: its operator can give it --sealing-key FILE.";
    throw new HttpError(501, "unsupported", message);
  };
  return { organisation: user?.organisation, fileKeys };
}
