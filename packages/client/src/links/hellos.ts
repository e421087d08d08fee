import type { Digest } from "@destiny/core/kernel/ids";
import type { ClientId } from "@destiny/core/wire/client-id";
import { encodeClientMessage } from "@destiny/core/wire/client-protocol";
import { type Channel, encodeSignedHello, statementOfHello } from "@destiny/core/wire/signed-hello";
import type { Ed25519Key } from "@destiny/crypto/signatures/ed25519";
import type { LinkUser } from "./link-user.ts";

interface Hellos extends Omit<LinkUser, "events"> {
  readonly signHello: (channel: Channel) => Uint8Array;
}

/** What a link needs to introduce a client that has this key. */
export function hellosOf(cluster: Digest, client: ClientId, key: Ed25519Key): Hellos {
  const hello = { cluster, client };
  return {
    client,
    hello: encodeClientMessage({ type: "hello", ...hello }),
    signHello: (channel) =>
      encodeSignedHello({ ...hello, signature: key.sign(statementOfHello(hello, channel)) }),
  };
}
