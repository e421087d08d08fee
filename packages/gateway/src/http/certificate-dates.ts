import type { X509Certificate } from "node:crypto";

const DAY_MILLIS = 86_400_000;
/** An expiry is announced in the last tenth of a certificate's life, when tools should have renewed it. */
const NOTICE_PART = 0.1;
const NOTICE_MILLIS_MAX = 30 * DAY_MILLIS;

/** Whether the machine's clock is within a certificate's dates. */
export function isValidNow({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);
}

/** Announces the expiry of the certificates that were read from one file. */
export class CertificateDates {
  readonly #file: string;
  readonly #entries: { readonly name: string; readonly end: number; warnAt: number }[];

  /** A certificate is left out if the file also has its renewal, with the same name and key. */
  constructor(file: string, certificates: readonly X509Certificate[]) {
    this.#file = file;
    const all = certificates.map(({ subject, publicKey, validFrom, validTo }) => {
      const end = Date.parse(validTo);
      const warnAt = end - Math.min(NOTICE_MILLIS_MAX, NOTICE_PART * (end - Date.parse(validFrom)));
      return { name: subject?.replaceAll("\n", ", ") ?? "without a subject", publicKey, end, warnAt };
    });
    this.#entries = all.filter(
      ({ name, end, publicKey }) =>
        !all.some((other) => other.name === name && other.end > end && other.publicKey.equals(publicKey)),
    );
  }

  /** When the first certificate expires, in seconds since 1970. */
  get expirySeconds(): number {
    return Math.min(...this.#entries.map(({ end }) => end)) / 1_000;
  }

  /** The warnings that are due. Each comes once a day, and also at the moment of the expiry. */
  *takeWarnings(now: number): Generator<string> {
    for (const entry of this.#entries) {
      if (now < entry.warnAt) continue;
      const hasExpired = now >= entry.end;
      entry.warnAt = hasExpired ? now + DAY_MILLIS : Math.min(now + DAY_MILLIS, entry.end);
      const date = new Date(entry.end).toISOString();
      yield `the certificate ${entry.name} in ${this.#file} ${hasExpired ? "expired" : "expires"} at ${date}: replace it`;
    }
  }
}
