import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

/**
 * A value that is made from a compressed file of tools/bundle-realm.mjs. The returned function reads the file at once,
 * because a service's call may not read files, and an upgrade may replace the file. Its result makes the value at the
 * first use.
 */
export function builtFile<Value>(name: string, make: (text: string) => Value): () => () => Value {
  let packed: Buffer | undefined;
  let value: Value | undefined;
  return () => {
    // Tests import this module as TypeScript, so the path leads through `dist`.
    packed ??= readFileSync(new URL(`../../../dist/realm/${name}.gz`, import.meta.url));
    const bytes = packed;
    return () => {
      value ??= make(String(gunzipSync(bytes)));
      return value;
    };
  };
}
