import { valuePart } from "@destiny/gateway/store/store-json";

/** An entry or a change as JSON, with its value as text or as `valueBase64`, in the gateway's format. */
export function entryJson<Given extends { readonly key: string; readonly value?: Uint8Array | undefined }>(
  given: Given,
): object {
  const { value, ...rest } = given;
  return value === undefined ? rest : { ...rest, ...valuePart(value) };
}
