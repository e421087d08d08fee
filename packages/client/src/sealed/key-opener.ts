import { mayRead, type PublicKeys, SEALED_LIMITS } from "@destiny/core/service/values/declared/sealed-value";
import type { Identity } from "age-encryption";
import { labelIn, stanzasFor } from "./age-file.ts";
import { loadAge } from "./age-library.ts";
import { SealedError } from "./sealed-error.ts";

/** The key of one file, or why it is not given. */
export type KeyAnswer = Uint8Array | "forbidden" | "invalid" | "outdated";

/** Turns the headers of sealed files into their file keys: a gateway, or an organisation's own secret keys. */
export interface KeyOpener {
  /** If present, the opener is not asked for files that are only for other organisations. */
  readonly organisation?: string | undefined;
  /**
   * One answer for each of up to {@link HEADERS_MAX} headers. Rejects if the keys cannot be reached. With the cluster's
   * `approved` keys, an opener can tell an outdated secret key from an invalid file.
   */
  fileKeys(
    headers: readonly Uint8Array[],
    approved?: () => Promise<PublicKeys>,
  ): Promise<readonly KeyAnswer[]>;
}

/** The most headers in one request to an opener. */
export const HEADERS_MAX = 256;
/** The most bytes of headers that {@link batching} puts into one request. */
const BATCH_BYTES_MAX = 262_144;

/** An organisation's present and former secret keys. */
export interface Keyring {
  /** Opens what names this user as a reader, or without a user all that the keys open. */
  openerFor(user?: Parameters<typeof mayRead>[1]): KeyOpener;
}

/** Takes secret keys that begin with `AGE-SECRET-KEY-1`, and tries them in this order. `owner` is their organisation. */
export async function openKeyring(identities: readonly string[], owner?: string): Promise<Keyring> {
  const age = await loadAge();
  const decrypterOf = (first?: Identity) => {
    const decrypter = new age.Decrypter();
    for (const identity of first ? [first] : identities) decrypter.addIdentity(identity);
    return decrypter;
  };
  let keys: Identity;
  try {
    // A decrypter unwraps as an identity does. One is kept, because adding a key computes its public key.
    keys = decrypterOf() as unknown as Identity;
  } catch {
    // The library's message may quote the key.
    throw new SealedError(
      "no-key",
      "a sealing key is damaged: each is one line that begins with AGE-SECRET-KEY-1",
    );
  }
  let recipients: Promise<string[]> | undefined;
  const refusalOfReader = async (approved?: () => Promise<PublicKeys>): Promise<KeyAnswer> => {
    const recipient = owner && (await approved?.().catch(() => undefined))?.get(owner);
    if (!recipient) return "invalid";
    recipients ??= Promise.all(identities.map((identity) => age.identityToRecipient(identity)));
    return (await recipients).includes(recipient) ? "invalid" : "outdated";
  };
  const open = async (
    header: Uint8Array,
    user?: Parameters<typeof mayRead>[1],
    approved?: () => Promise<PublicKeys>,
  ): Promise<KeyAnswer> => {
    let refusal: KeyAnswer = "invalid";
    const unwrapFileKey: Identity["unwrapFileKey"] = async (stanzas) => {
      const label = labelIn(stanzas);
      const isNamed = user && mayRead(label, user);
      const fileKey =
        isNamed === false ? null : await keys.unwrapFileKey(stanzasFor(user?.organisation, label, stanzas));
      const isReader = isNamed ?? label.readers.some(({ organisation }) => organisation === owner);
      if (fileKey === null) refusal = isReader ? await refusalOfReader(approved) : "forbidden";
      return fileKey;
    };
    if (header.length > SEALED_LIMITS.headerBytesMax) return refusal;
    // The library checks the MAC, and so the label, before it gives the key.
    return decrypterOf({ unwrapFileKey })
      .decryptHeader(header)
      .catch(() => refusal);
  };
  return {
    openerFor: (user) => ({
      organisation: user?.organisation,
      fileKeys: (headers, approved) => Promise.all(headers.map((header) => open(header, user, approved))),
    }),
  };
}

interface Batch {
  readonly headers: Uint8Array[];
  bytes: number;
  readonly answers: Promise<readonly KeyAnswer[]>;
}

/** Sends one request at a time, and joins those that are made together or meanwhile. */
export function batching(opener: KeyOpener, approved?: () => Promise<PublicKeys>): KeyOpener {
  let waiting: Batch | undefined;
  let previous: Promise<unknown> = Promise.resolve();
  const begin = (): Batch => {
    const headers: Uint8Array[] = [];
    const answers = previous.then(() => {
      if (waiting?.headers === headers) waiting = undefined;
      return opener.fileKeys(headers, approved);
    });
    previous = answers.catch(() => undefined);
    return { headers, bytes: 0, answers };
  };
  const ask = async (header: Uint8Array): Promise<KeyAnswer> => {
    if (!waiting || waiting.headers.length === HEADERS_MAX || waiting.bytes + header.length > BATCH_BYTES_MAX)
      waiting = begin();
    waiting.bytes += header.length;
    const at = waiting.headers.push(header) - 1;
    return (await waiting.answers)[at] ?? "invalid";
  };
  return {
    get organisation() {
      return opener.organisation;
    },
    fileKeys: (headers) => Promise.all(headers.map(ask)),
  };
}
