import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Digest } from "@destiny/core/kernel/ids";
import { fromHex } from "@destiny/core/wire/hex";

/** The folder of the product's packages. */
export const PACKAGES: string = fileURLToPath(new URL("../../../packages", import.meta.url));

/** A digest for samples. */
export const DIGEST: Digest = "0123456789abcdefghijklmnopqrstuv";

/** Bytes for samples. */
export function bytes(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, index) => index + 1);
}

/** The test vectors in the core's files that match a pattern. The core's tests compare them with the encoders. */
export function vectorsIn(pattern: string): Uint8Array[] {
  return globSync(join(PACKAGES, "core/src", pattern))
    .sort()
    .flatMap((file) => Object.values<string>(JSON.parse(readFileSync(file, "utf8"))))
    .map((hex) => fromHex(hex));
}

/** One of the core's test vectors of the wire. */
export function vector(file: string, name: string): Uint8Array {
  const text = readFileSync(join(PACKAGES, `core/src/wire/vectors/${file}.json`), "utf8");
  return fromHex(JSON.parse(text)[name]);
}
