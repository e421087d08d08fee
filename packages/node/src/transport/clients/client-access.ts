import type { Digest } from "@destiny/core/kernel/ids";
import type { ClientId } from "@destiny/core/wire/clients/client-id";
import { accountOf, isUserOrOrganisation } from "@destiny/core/wire/clients/user-id";
import type { ClientConnection } from "./client-connection.ts";

/** One client on one connection, for which the client has signed a hello (docs/design.md#the-signed-hello). */
export class ClientAccess {
  readonly connection: ClientConnection;
  readonly client: ClientId;
  /** Whose share the access uses: the user of a certified key, or else the key. */
  readonly caller: Digest;
  /** The floor of timestamps that the client was last told. */
  toldFloor = 0;

  constructor(connection: ClientConnection, client: ClientId, caller: Digest) {
    this.caller = caller;
    this.connection = connection;
    this.client = client;
  }

  /** Whose budget the connection uses. Where anybody can generate a key, only a certificate tells more than the address. */
  accountIn({ admitsAnyone = false }: { readonly admitsAnyone?: boolean }): string {
    return admitsAnyone && !isUserOrOrganisation(this.caller)
      ? this.connection.source
      : accountOf(this.caller);
  }
}
