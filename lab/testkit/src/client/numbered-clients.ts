import { hellosOf } from "@destiny/client/links/hellos";
import type { Channel } from "@destiny/core/wire/clients/signed-hello";
import { toDigest } from "@destiny/core/wire/reader";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { ClientPortOptions } from "@destiny/node/transport/clients/options";
import { IDENTITY, REPORT } from "./scripted-epochs.ts";

/** The cluster that numbered clients name in their hellos. */
export const CLUSTER: string = "c".repeat(32);

/** The epochs of a port whose cluster has never changed. */
export const FIRST_EPOCH: ClientPortOptions["epochs"] = {
  identity: IDENTITY,
  handovers: () => [],
  report: () => REPORT,
};

/** A seed signs at once. */
type Hellos = Omit<ReturnType<typeof hellosOf>, "signHello"> & { signHello(channel: Channel): Uint8Array };

/** The id and the hellos of the client whose key has this number. */
export function numberedClient(number: number, session = ""): Hellos {
  const key = openEd25519().keyFromSeed(Buffer.from(String(number).padStart(32)));
  return hellosOf(CLUSTER, toDigest(key.publicKey) + session, key) as Hellos;
}
