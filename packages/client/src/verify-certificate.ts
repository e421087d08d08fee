import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme, type SchemeKeys } from "@destiny/crypto/certificates/keys";
import type { CertifiedStatement } from "@destiny/crypto/certificates/scheme";

/** Verifies one certificate with a temporary BLS backend. Throws `ConfigurationError` for invalid keys. */
export async function isValidCertificate(keys: SchemeKeys, claim: CertifiedStatement): Promise<boolean> {
  const backend = openBls(() => undefined);
  try {
    const scheme = await openScheme(backend, new CheckQueue(backend), keys);
    const [holds] = await scheme.verify([claim]);
    return holds === true;
  } finally {
    await backend.close();
  }
}
