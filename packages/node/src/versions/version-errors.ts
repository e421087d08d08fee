import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { describeService } from "@destiny/runtime/program/program";
import { keptFile, keptNameOf } from "@destiny/runtime/upgrades/approval/kept-versions";
import type { NamedCode } from "@destiny/runtime/upgrades/approval/prepared-versions";

/** Begins each reason for not being ready that comes from running the next version on the stored data. */
export const TRIAL_FAILED = "in a trial, ";

/** Stands in a public report for a cause that may quote an entry. */
export const HIDDEN_CAUSE = "the next version has failed on the stored data: the replica's log has the cause";

/** The error for a program that lacks the code with which a preparation has begun. */
export function preparedVersionError(next: NamedCode, directory: string): ConfigurationError {
  return new ConfigurationError(
    `the data is being prepared for ${describeService(next.service ?? null)}, and this program lacks the approved code of that version: ` +
      `start the replica with that code, which replicas keep as ${join(directory, keptFile(keptNameOf(next) ?? ""))}. ` +
      "To install other code, first run destiny change --cancel",
  );
}
