import type { KeyOpener } from "@destiny/client/sealed/key-opener";
import { SealedError } from "@destiny/client/sealed/sealed-error";
import { openValue } from "@destiny/client/sealed/values";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { isSealed, type Sealed } from "@destiny/core/service/values/declared/sealed-value";
import type { LoadedKeyring } from "@destiny/node/configuration/file-keyring";

/** Copies plain data, with what `show` gives in place of each sealed value that the keys open. Others stay. */
export function withOpened(
  data: unknown,
  keys: LoadedKeyring,
  show: (content: Json, value: Sealed) => unknown,
): Promise<unknown> {
  // With the organisation, a value for others costs no cryptography.
  const opener: KeyOpener = { ...keys.openerFor(), organisation: keys.organisation };
  const visit = async (value: unknown): Promise<unknown> => {
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) return Promise.all(value.map(visit));
    if (isSealed(value))
      return openValue(value, opener).then(
        ({ content }) => show(content, value),
        (error: unknown) => (error instanceof SealedError ? value : Promise.reject(error)),
      );
    const members = Object.entries(value).map(async ([name, member]) => [name, await visit(member)]);
    return Object.fromEntries(await Promise.all(members));
  };
  return visit(data);
}
