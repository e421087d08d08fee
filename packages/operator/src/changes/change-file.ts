import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { ADMINISTRATORS_MAX } from "@destiny/core/wire/members/approval";
import { PUBLIC_KEY_BYTES, SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import { readJsonFile } from "@destiny/node/files/json-file";
import { toJsonText } from "@destiny/node/files/secret-file";
import { genesisShape, hexOf } from "@destiny/node/genesis/shape";
import { digestOfOutline } from "@destiny/runtime/program/version-file/outline";
import { outlineShape } from "@destiny/runtime/program/version-file/outline-shape";
import { replaceFile } from "@destiny/system/files/replace-file";
import { z } from "zod";
import type { Proposal } from "./proposal.ts";
import { OPEN_NAMES } from "./review/open-settings.ts";

const FORMAT_VERSION = 1;
const REMEDY = "name a change.json as destiny wrote it";
const keyShape = hexOf(PUBLIC_KEY_BYTES);

const shape = z.strictObject({
  format: z.literal(FORMAT_VERSION),
  cluster: hexOf(32),
  epoch: z.uint32(),
  serial: z.uint32(),
  next: genesisShape.nullable(),
  required: z.array(keyShape).max(REPLICAS_MAX),
  approvals: z
    .array(z.strictObject({ key: keyShape, signature: hexOf(SIGNATURE_BYTES) }))
    .max(ADMINISTRATORS_MAX),
  modules: outlineShape.optional(),
  keptOpen: z.array(z.enum(OPEN_NAMES)).optional(),
});

/** Reads a `change.json` and checks its shape, but not its approvals. Throws {@link ConfigurationError}. */
export function readChangeFile(path: string): Proposal {
  const { format: _, ...proposal } = readJsonFile(path, shape, REMEDY);
  if (proposal.modules && digestOfOutline(proposal.modules) !== proposal.next?.programDigest)
    throw new ConfigurationError(`${path} lists other modules than its digest names: ${REMEDY}`);
  return proposal;
}

/** Writes a `change.json`, which has no secret. */
export function writeChangeFile(path: string, proposal: Proposal): void {
  replaceJsonFile(path, { format: FORMAT_VERSION, ...proposal });
}

/** Replaces a public JSON file in one step. Throws {@link ConfigurationError}. */
export function replaceJsonFile(path: string, value: unknown): void {
  try {
    replaceFile(path, toJsonText(value));
  } catch (error) {
    throw new ConfigurationError(`${path} cannot be written (${(error as NodeJS.ErrnoException).code})`);
  }
}
