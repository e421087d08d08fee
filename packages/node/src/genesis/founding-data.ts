import { hash } from "node:crypto";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { type Level, rulesOf } from "@destiny/core/kernel/rules";
import { encodeJson, type Json, PlainDataError } from "@destiny/core/service/values/canonical-json";
import { encodeWrapped } from "@destiny/core/service/values/plain-data";
import type { EpochTerms } from "@destiny/runtime/program/epoch-terms";
import { readJson } from "@destiny/system/files/read-json";

type FoundingTerms = Pick<EpochTerms, "founding" | "foundingDigest">;

/** The size of the founding data as JSON without spaces: 1 MiB. */
const FOUNDING_BYTES_MAX = 1_048_576;

/**
 * Reads the file of `--with`. Throws a {@link ConfigurationError} unless a genesis can hold the file's value.
 */
export function readFoundingFile(path: string): Json {
  const value = readJson(path, "name a JSON file with the data for the service's function initial");
  checkFoundingValue(value, path);
  // The genesis is written by JSON.stringify, which turns -0 into 0, and the cluster's identity must be that
  // of the written file.
  return JSON.parse(JSON.stringify(value)) as Json;
}

/** Throws a {@link ConfigurationError} unless the value is plain data within the limit. */
export function checkFoundingValue(value: unknown, name: string): void {
  let bytes: number;
  try {
    // Encode the value inside a list, because the genesis adds one level of nesting, which counts against the
    // limit on depth.
    bytes = encodeWrapped([value], ["data"]).length - "[]".length;
  } catch (error) {
    if (!(error instanceof PlainDataError)) throw error;
    throw new ConfigurationError(`${name} cannot be founding data: ${error.message}`);
  }
  if (bytes <= FOUNDING_BYTES_MAX) return;
  throw new ConfigurationError(
    `${name} has ${bytes} bytes of JSON, and founding data may have ${FOUNDING_BYTES_MAX}: add the rest by commands`,
  );
}

/** The SHA-256 of the founding data's canonical JSON, in hex; undefined if the cluster has no such data. */
export function foundingDigestOf({ founding, foundingDigest }: FoundingTerms): string | undefined {
  return foundingDigest ?? (founding === undefined ? undefined : hash("sha256", encodeJson(founding), "hex"));
}

/** The fields of a new genesis with this founding data. */
export function foundingTermsOf(founding: Json | undefined, level: Level): FoundingTerms {
  if (founding === undefined) return {};
  return {
    founding,
    ...(rulesOf(level).foundingDigests && { foundingDigest: foundingDigestOf({ founding }) }),
  };
}

/** The terms as anybody may read them: without founding data for which a digest stands. */
export function withoutFounding<Terms extends FoundingTerms>(terms: Terms): Terms {
  if (terms.foundingDigest === undefined) return terms;
  const { founding: _, ...others } = terms;
  return others as Terms;
}

/** Throws a {@link ConfigurationError} if a genesis has invalid founding data, or other data than it names. */
export function checkFounding({ founding, foundingDigest }: FoundingTerms): void {
  if (founding === undefined) return;
  checkFoundingValue(founding, '"founding"');
  if (foundingDigest !== undefined && foundingDigest !== foundingDigestOf({ founding }))
    throw new ConfigurationError(
      '"founding" does not match "foundingDigest": copy the genesis from a founder',
    );
}
