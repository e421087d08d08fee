// The folder of an attested signer has its card, its evidence and its binding. All three are public, and the signer trusts none of them: a
// false binding only makes the signer useless.

import { randomUUID } from "node:crypto";
import { existsSync, linkSync, readdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { COUNTER_MAX, DIGEST_BYTES, REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { Shape, ShapeError } from "@destiny/core/kernel/json-shape";
import { readText } from "@destiny/system/files/read-text";
import { replaceFile } from "@destiny/system/files/replace-file";
import { createDurably, syncDirectory } from "@destiny/system/files/writing";
import { SIGNER_CARD_FILE, type SignerCard } from "../card.ts";
import { INSTANCES_MAX } from "../counters/binding.ts";
import type { HostBinding } from "../external-keys.ts";
import { KEY_FILE } from "../folder/signer-directory.ts";
import { EVIDENCE_FILE, type Evidence } from "./evidence.ts";

const BINDING_FILE = /^binding-\d+\.json$/;

/** Whether an attested signer wrote the card in this folder. */
export function isAttestedFolder(directory: string): boolean {
  const path = join(directory, SIGNER_CARD_FILE);
  if (existsSync(join(directory, KEY_FILE)) || !existsSync(path)) return false;
  return readFields(path, (card) => card.text("tier")) === "T3";
}

/**
 * Replaces the files of an earlier start. Throws `ConfigurationError` if the folder is that of a signer with
 * keys on disk.
 */
export function publish(directory: string, card: SignerCard, evidence: Evidence): void {
  const cardPath = join(directory, SIGNER_CARD_FILE);
  if (existsSync(join(directory, KEY_FILE)) || (existsSync(cardPath) && !isAttestedFolder(directory)))
    throw new ConfigurationError(`${directory} holds a signer that is not attested: take another folder`);
  // The card goes first and comes last, so that whoever finds a card also finds its evidence.
  const stale = [SIGNER_CARD_FILE, ...readdirSync(directory).filter((name) => BINDING_FILE.test(name))];
  for (const name of stale) rmSync(join(directory, name), { force: true });
  replaceFile(join(directory, EVIDENCE_FILE), textOf(evidence));
  replaceFile(cardPath, textOf(card));
}

/**
 * Leaves a binding for the signer of the folder's card. Returns false if it was there already, and throws
 * `ConfigurationError` if another is.
 */
export function bindAttestedFolder(directory: string, binding: HostBinding): boolean {
  const cardPath = join(directory, SIGNER_CARD_FILE);
  const bootEpoch = readFields(cardPath, (card) => card.integer("bootEpoch", 0, COUNTER_MAX));
  const earlier = readAttestedBinding(directory, bootEpoch);
  if (earlier === null) writeOnce(bindingPath(directory, bootEpoch), textOf(binding));
  else if (!isDeepStrictEqual(earlier, binding)) {
    throw new ConfigurationError(
      `the signer in ${directory} is already bound to cluster ${earlier.cluster} and to host certificate ${earlier.hostCertificate}. ` +
        "A signer is bound only once: start the signer again, which gives it new keys",
    );
  }
  return earlier === null;
}

/**
 * The binding for the signer with this boot epoch, or null if there is none yet. Throws `ConfigurationError`
 * if the file is damaged.
 */
export function readAttestedBinding(directory: string, bootEpoch: number): HostBinding | null {
  const path = bindingPath(directory, bootEpoch);
  if (!existsSync(path)) return null;
  return readFields(path, (fields) => ({
    cluster: fields.hex("cluster", DIGEST_BYTES),
    hostCertificate: fields.hex("hostCertificate", DIGEST_BYTES),
    replica: fields.integer("replica", 0, REPLICAS_MAX - 1),
    instances: fields.integer("instances", 0, INSTANCES_MAX),
  }));
}

/** Every start generates another boot epoch, so a signer never reads the binding of an earlier start. */
function bindingPath(directory: string, bootEpoch: number): string {
  return join(directory, `binding-${bootEpoch}.json`);
}

function readFields<T>(path: string, parse: (fields: Shape) => T): T {
  const remedy = "remove the file, and repeat the command that wrote it";
  try {
    return parse(new Shape(path, JSON.parse(readText(path, remedy, 1))));
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof ShapeError)) throw error;
    throw new ConfigurationError(`${path} is damaged: ${remedy}`);
  }
}

function textOf(value: object): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}

/** Creates a file, and never replaces one. No reader sees a part of the file. */
function writeOnce(path: string, text: string): void {
  const draft = `${path}.${randomUUID()}`;
  try {
    createDurably(draft, text);
    linkSync(draft, path);
    syncDirectory(dirname(path));
  } finally {
    rmSync(draft, { force: true });
  }
}
