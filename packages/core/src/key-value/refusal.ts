const CODES = ["ACCESS_DENIED", "LEASE_NOT_FOUND", "LIMIT_EXCEEDED", "UNSUPPORTED"] as const;

/** Why the store refuses an operation. */
export type StoreRefusalCode = (typeof CODES)[number];

/**
 * The store refuses an operation and changes nothing. An outcome carries only text, so the message begins
 * with the code.
 */
export class StoreRefusal extends Error {
  override readonly name = "StoreRefusal";

  constructor(code: StoreRefusalCode, reason: string) {
    super(`${headOf(code)}${reason}`);
  }
}

/**
 * The code and the reason in the text of a failed outcome; null if the text is not of a {@link StoreRefusal}.
 */
export function readRefusal(
  text: string,
): { readonly code: StoreRefusalCode; readonly reason: string } | null {
  const code = CODES.find((each) => text.startsWith(headOf(each)));
  return code === undefined ? null : { code, reason: text.slice(headOf(code).length) };
}

const OWN_REQUEST_REASON = "a large value needs a request of its own: await this call before the next write";

/** The refusal of an operation whose large result would take the room of the other results in its reply. */
export function ownRequestRefusal(): StoreRefusal {
  return new StoreRefusal("LIMIT_EXCEEDED", OWN_REQUEST_REASON);
}

/** Whether the text of a failed outcome is that of {@link ownRequestRefusal}. */
export function needsOwnRequest(text = ""): boolean {
  return readRefusal(text)?.reason === OWN_REQUEST_REASON;
}

/** Why a store that an import has closed refuses an operation. */
export const IMPORT_REASON =
  "an import is unfinished, so the store serves no calls: wait for destiny import-etcd, or repeat it with --replace";

/** The refusal during an import. All versions of clients take its code for a state that can pass. */
export function importRefusal(): StoreRefusal {
  return new StoreRefusal("LIMIT_EXCEEDED", IMPORT_REASON);
}

function headOf(code: StoreRefusalCode): string {
  return `key-value ${code}: `;
}
