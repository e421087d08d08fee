import { randomBytes, timingSafeEqual } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { FILES } from "../configuration/replica-files.ts";

const SECRET_BYTES = 32;

/** Generates the secret by which a request shows that its sender can read the replica's folder. */
export function drawOperatorSecret(): string {
  return randomBytes(SECRET_BYTES).toString("hex");
}

/** Compares a header with the secret, in a time that does not depend on where they differ. */
export function isOperatorSecret(header: string | string[] | undefined, secret: string): boolean {
  const given = Buffer.from(String(header ?? ""));
  const expected = Buffer.from(secret);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/** The data port and the secret of the replica that runs from this folder. */
export function readOperatorAccess(directory: string): { readonly port: number; readonly secret: string } {
  return JSON.parse(readFileSync(join(directory, FILES.dataAccess), "utf8"));
}
