import { fileURLToPath } from "node:url";
import { type AdviceWords, LIBRARY_WORDS } from "@destiny/client/admission-advice";
import { type AnyProof, proofHolds } from "@destiny/client/evidence/proof";
import type { VerifiedReceipt } from "@destiny/client/evidence/receipt";
import type { SigningKey } from "@destiny/client/keys/signing-key";
import { checkDisclosure, type VerifiedDisclosure } from "@destiny/client/sealed/disclosure";
import { type KeyOpener, openKeyring } from "@destiny/client/sealed/key-opener";
import { keyBeside } from "@destiny/node/configuration/key-beside";
import { shellWord } from "@destiny/system/process/shell-word";
import { type ClusterSource, describeCluster, fileOf } from "./cluster.ts";
import type { CommonOptions } from "./common-options.ts";
import type { Connection } from "./connection.ts";
import { DestinyError, toDestinyError } from "./errors.ts";
import { CONNECT_OPTIONS, checkConnectOptions, openConnection } from "./open-connection.ts";
import { openReceipt, type ReceiptOptions, rethrowInvalid } from "./receipt.ts";

/** What `connect` may be told. All have defaults. */
export interface ConnectOptions extends CommonOptions {
  /**
   * The client's key: a file as `destiny init` writes it (`client.key`), the 32 bytes of an Ed25519 seed,
   * or a public key with a signing function.
   * Processes may share a key. The default is the `client.key` beside `client.json`. If this process can read
   * none there, or if it gives a `certificate`, the connection draws a new key.
   */
  readonly key?: string | URL | Uint8Array | SigningKey;
  /** The file with the organisation's sealing keys. The connection opens all that is sealed for them, for any role. */
  readonly sealingKey?: string | URL | undefined;
}

/** Connects to a cluster. Rejects with a `DestinyError` if it cannot be reached in time. */
export async function connect(source?: ClusterSource, options: ConnectOptions = {}): Promise<Connection> {
  checkConnectOptions(options, { ...CONNECT_OPTIONS, sealingKey: true });
  const { key: given, sealingKey, ...common } = options;
  const cluster = await describeCluster(source);
  const file = fileOf(source);
  // A listed key cannot act for a user.
  const takesDefault = given === undefined && file !== undefined && options.certificate === undefined;
  const key = await readKey(takesDefault ? keyBeside(file, "clientKey") : given);
  return openConnection(
    { cluster, key, opener: await readOpener(sealingKey), words: wordsFor(file) },
    common,
  );
}

function wordsFor(file: string | undefined): AdviceWords {
  if (file === undefined) return LIBRARY_WORDS;
  const keyless = `The connection has drawn the key, because it can read no client.key beside ${file}: pass the option key`;
  return { ...LIBRARY_WORDS, cluster: `--connect ${shellWord(file)}`, keyless };
}

/**
 * Whether a proof holds, offline: nobody need be trusted, and no replica is asked. Accepts the proof of
 * `withProof()`, the output of `destiny get --proof`, the result of `replyToJson`, and
 * `{ key, value, entryProof }` with the body of `GET /proof/KEY`.
 */
export async function verifyProof(proof: AnyProof, source?: ClusterSource): Promise<boolean> {
  return proofHolds(proof, await describeCluster(source));
}

/**
 * What a disclosure of `db.disclose` proves, offline: the content of one sealed value in a receipt. Rejects with
 * `BAD_RECEIPT` if anything in the disclosure was changed.
 */
export async function verifyDisclosure(
  disclosure: unknown,
  source?: ClusterSource,
): Promise<VerifiedDisclosure> {
  return checkDisclosure(disclosure, await describeCluster(source)).catch(rethrowInvalid);
}

/**
 * What a receipt of `withReceipt()` proves, offline: who asked what, when, and what came of it. Rejects with
 * a `DestinyError` of the code `BAD_RECEIPT` if anything in the receipt was changed, or if the receipt is of
 * another cluster.
 */
export async function verifyReceipt(
  receipt: unknown,
  source?: ClusterSource,
  options?: ReceiptOptions,
): Promise<VerifiedReceipt> {
  return openReceipt(receipt, await describeCluster(source), options);
}

async function readKey(key: ConnectOptions["key"]): Promise<Uint8Array | SigningKey | undefined> {
  if (typeof key !== "string" && !(key instanceof URL)) return key;
  // Files of keys are the node's business: only who names one loads it.
  const { readClientKey } = await import("@destiny/node/configuration/key-files");
  try {
    return readClientKey(key instanceof URL ? fileURLToPath(key) : key);
  } catch (error) {
    throw toDestinyError(error);
  }
}

async function readOpener(file: ConnectOptions["sealingKey"]): Promise<KeyOpener | undefined> {
  if (file === undefined) return undefined;
  const path = file instanceof URL ? fileURLToPath(file) : file;
  // The error for a missing file would show the key.
  if (typeof path !== "string" || path.includes("AGE-SECRET-KEY-"))
    throw new DestinyError(
      "BAD_CONFIGURATION",
      'sealingKey must be the path of a file, such as "sealing.key"',
    );
  const { readSealingFile } = await import("@destiny/node/configuration/sealing-file");
  try {
    const { organisation, identities } = readSealingFile(path);
    return (await openKeyring(identities, organisation)).openerFor({ organisation, roles: "all" });
  } catch (error) {
    throw toDestinyError(error);
  }
}
