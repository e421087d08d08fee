// The keys of age. The library is loaded at the first use.

/** Generates a secret X25519 key: `AGE-SECRET-KEY-1…`. */
export async function drawIdentity(): Promise<string> {
  return (await import("age-encryption")).generateX25519Identity();
}

/** The public key of a secret one; null if that is damaged. The library's error would quote the secret. */
export async function recipientOf(identity: string): Promise<string | null> {
  return (await import("age-encryption")).identityToRecipient(identity).catch(() => null);
}

/** Whether a public key has the right checksum, and a value can be sealed for it. */
export async function isUsableRecipient(recipient: string): Promise<boolean> {
  const encrypter = new (await import("age-encryption")).Encrypter();
  try {
    encrypter.addRecipient(recipient);
    await encrypter.encrypt("");
    return true;
  } catch {
    return false;
  }
}
