import { existsSync, readdirSync, readFileSync } from "node:fs";
import { verifyDisclosure, verifyProof, verifyReceipt } from "destiny";
import { expect } from "vitest";
import { done, type Samples } from "../../support/releases/samples.ts";
import { hashOf, type Untyped } from "./scene.ts";

/** The proofs that `contents.json` does not list, by their cluster. */
const UNLISTED_PROOFS: Readonly<Record<string, string>> = {
  "kv-destiny-3": "proof.json",
  "books-destiny-3": "books-proof.json",
};

/** Verifies a cluster's receipts, proofs and disclosures with its first `client.json` and with that of `directory`. */
export async function checkEvidence(samples: Samples, name: string, directory: string): Promise<void> {
  const { at, read, contents } = samples;
  const sample = contents[name] ?? {};
  const disclosures =
    sample.disclosures ?? (sample.disclosure && { "market-disclosure.json": sample.disclosure });
  for (const cluster of sample.first === undefined ? [directory] : [at(sample.first), directory]) {
    for (const [file, says] of Object.entries<Untyped>(sample.receipts ?? {})) {
      const found = await verifyReceipt(read(file), cluster);
      // From 0.8.0 on, `contents.json` has the digest of the arguments.
      const args = samples.version >= "0.8.0" ? hashOf(JSON.stringify(found.args ?? null)) : found.args;
      expect({ ...found, args }, file).toMatchObject(says);
    }
    for (const [file, says] of Object.entries<object>(disclosures ?? {}))
      expect(await verifyDisclosure(read(file), cluster), file).toMatchObject(says);
    for (const proof of proofsOf(samples, name, cluster === directory)) {
      const verdicts = [
        await verifyProof(proof, cluster),
        await verifyProof({ ...proof, value: "other" }, cluster),
      ];
      expect(verdicts, `a proof of ${name}`).toEqual([true, false]);
    }
  }
  if (sample.first !== undefined) await checkFiles(samples, name);
}

/** The first `client.json` cannot verify a read without a slot of a later epoch. */
function proofsOf({ at, read, contents }: Samples, name: string, isNewest: boolean): Untyped[] {
  const { proofs = {}, entryProofs = [] } = contents[name] ?? {};
  const listed = Object.entries<Untyped>(proofs).filter(([, { withoutSlot }]) => isNewest || !withoutSlot);
  const unlisted = UNLISTED_PROOFS[name];
  const entryProofOf = (file: string): Uint8Array => readFileSync(at(file));
  return [
    ...listed.map(([file, { value }]) => ({ ...read(file), value })),
    ...(unlisted === undefined ? [] : [read(unlisted)]),
    ...entryProofs.map(({ file, key, value }: Untyped) => ({
      key,
      value,
      entryProof: entryProofOf(file),
      epochs: read("kv-epochs.json"),
    })),
    ...(name === "kv-destiny-5"
      ? [{ key: "alpha", value: "second", entryProof: entryProofOf("kv-entry-alpha.bin") }]
      : []),
  ];
}

/** Verifies the export, and the disclosures of attachments. */
async function checkFiles({ at, contents, folder }: Samples, name: string): Promise<void> {
  const { first, contents: digests } = contents[name];
  const exported = at(`${name.split("-")[0]}.destiny`);
  if (existsSync(exported)) await done("verify", exported, "--connect", at(first));
  for (const file of digests === undefined
    ? []
    : readdirSync(folder).filter((each) => each.endsWith(".evidence"))) {
    await done("verify", at(file), "--connect", at(first), "--out", at(`${file}.proven`));
    expect(hashOf(readFileSync(at(`${file}.proven`))), file).toBe(
      digests[file.split(".")[0] ?? ""] ?? digests.evidence,
    );
  }
}
