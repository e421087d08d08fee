import { DecodeError } from "@destiny/core/wire/reader";
import type { SignerKey } from "../folder/signer-directory.ts";
import type { DurableEntries } from "../service.ts";
import { type OpenSigner, type SignerOptions, signerOf } from "../signer.ts";

/** The counters end with the keys, so no later process could use a journal. */
const NO_JOURNAL: DurableEntries = { commit: async () => {}, rewrite() {}, close() {} };

/** A signer of tier T3. The keys must exist in this process only, and must be used for one signer only. */
export function openMemorySigner(key: SignerKey, options: Omit<SignerOptions, "tier">): OpenSigner {
  const signer = signerOf(key, { ...options, tier: "T3" }, () => NO_JOURNAL);
  // An answer would tell the host that its records are durable.
  signer.keep = () => Promise.reject(new DecodeError("an attested signer keeps no records"));
  return signer;
}
