import { loadAge } from "@destiny/client/sealed/age-library";
import { type Keyring, openKeyring } from "@destiny/client/sealed/key-opener";
import type { SealingAccess } from "@destiny/client/sealed/sealing-access";
import type { User } from "@destiny/core/wire/clients/user-id";

interface TestKey {
  readonly recipient: string;
  readonly keyring: Keyring;
}

/** In a test every organisation has a key, which is generated at its first use. */
const keys = new Map<string, Promise<TestKey>>();

/** A user opens what its gateway would open for it. Any other caller has its organisation's key. */
export function testSealing(organisation: string, user?: User): SealingAccess {
  return {
    writer: async () => organisation,
    publicKeys: async (names = []) =>
      new Map(await Promise.all(names.map(async (name) => [name, (await keyOf(name)).recipient] as const))),
    opener: {
      organisation,
      fileKeys: async (headers) => (await keyOf(organisation)).keyring.openerFor(user).fileKeys(headers),
    },
  };
}

function keyOf(organisation: string): Promise<TestKey> {
  const key = keys.get(organisation) ?? drawKey(organisation);
  keys.set(organisation, key);
  return key;
}

async function drawKey(organisation: string): Promise<TestKey> {
  const age = await loadAge();
  const identity = await age.generateX25519Identity();
  return {
    recipient: await age.identityToRecipient(identity),
    keyring: await openKeyring([identity], organisation),
  };
}
