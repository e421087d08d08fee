import { existsSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { lineOf } from "@destiny/core/service/versions/versions";
import { checksumsOfMath, RECORDED_CHECKSUMS } from "@destiny/runtime/determinism/portable/math-checksums";
import { needsRealm } from "@destiny/runtime/placement/placement";
import { isInstance, type Program } from "@destiny/runtime/program/program";
import { replaceFile } from "@destiny/system/files/replace-file";
import { z } from "zod";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { readJsonFile } from "../files/json-file.ts";
import { toJsonText } from "../files/secret-file.ts";

const FILE_NAME = "runtime.json";

/** How the replica computed when it last ran a user's service. */
const shape = z.object({
  node: z.string(),
  /** A checksum of the results of each function. */
  math: z.record(z.string(), z.number()),
});

/**
 * Records in the folder how this process computes for a program. Throws a {@link ConfigurationError} if the results
 * differ from those of the last start, or at the first start from those of Node 26.
 */
export function checkAndRecordRuntime(
  { directory, acceptsChangedResults }: Pick<ReplicaConfiguration, "directory" | "acceptsChangedResults">,
  program: Program,
): void {
  const path = join(directory, FILE_NAME);
  const before = existsSync(path) ? readJsonFile(path, shape, "remove the file") : undefined;
  const isInRealm = !isInstance(program) && lineOf(program).every(needsRealm);
  const now = { node: `${process.version} on ${process.arch}`, math: checksumsOfMath(isInRealm) };
  const expected = { ...RECORDED_CHECKSUMS, ...before?.math };
  const changed = Object.keys(now.math).filter((name) => now.math[name] !== expected[name]);
  if (changed.length > 0 && acceptsChangedResults !== true) {
    const names = changed.map((name) => (name === "**" ? "the operator **" : `Math.${name}`)).join(", ");
    const other = before === undefined ? "Node 26 on x64" : `its last start (${before.node})`;
    throw new ConfigurationError(
      `this replica (${now.node}) computes ${names} differently from ${other}, so the replicas could disagree: ` +
        "use the version of Node that the other replicas have. If the service uses none of these, or if all replicas " +
        "have stopped and will compute alike, start once with --accept-changed-results",
    );
  }
  if (JSON.stringify(before) === JSON.stringify(now)) return;
  try {
    replaceFile(path, toJsonText(now));
  } catch {
    // A read-only folder cannot store the record, and its replica is checked as a new one.
  }
}
