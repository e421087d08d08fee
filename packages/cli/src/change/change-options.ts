import type { Choices } from "@destiny/operator/changes/plan";
import { type Command, Option } from "commander";
import { withClusterOptions } from "../cluster/find-cluster.ts";
import { jsonOption, repeated, whole } from "../options/options.ts";
import type { SignerOptions } from "./signer-options.ts";

const MEMBER_MAX = 65_535;

/** The options of the commands that draft, approve or submit a change. */
export interface ChangeOptions extends Omit<Choices, "signerCard">, SignerOptions {
  readonly dir?: string;
  readonly connect?: string;
  readonly key?: readonly string[];
  readonly clientKey?: string;
  readonly owner?: string;
  readonly out?: string;
  readonly dryRun?: true;
  readonly json?: true;
}

/** Reads a member number. */
export const memberNumber: (text: string) => number = whole(0, MEMBER_MAX);

/** `--owner`, for a command that adds a machine or keys. */
export function ownerOption(): Option {
  return new Option("--owner <name>", "the organisation that owns what this change adds");
}

/** Adds the options of a command that signs. */
export function withApprovalOptions(command: Command): Command {
  return withClusterOptions(command)
    .option(
      "--key <file>",
      "an administrator's key; may be repeated (default: admin.key beside client.json)",
      repeated,
    )
    .option("--dry-run", "show the difference, and change nothing")
    .addOption(jsonOption());
}

/** Adds the options of a command that signs and submits. */
export function withSubmitOptions(command: Command): Command {
  return withApprovalOptions(command)
    .option(
      "--client-key <file>",
      "key of the client that submits the change, if the cluster lists its clients; or a replica's folder, for its gateway's key (default: client.key, or a listed administrator's)",
    )
    .option("--out <file>", "write the change to this file for destiny approve, and do not submit it");
}

/** Adds the options of a command that drafts a change. */
export function withDraftOptions(command: Command): Command {
  return withSubmitOptions(command)
    .addOption(
      new Option(
        "--without <member>",
        "do not wait for this member, which is down or faulty; may be repeated",
      ).argParser((text, others: readonly number[] = []) => [
        ...others,
        ...text.split(",").map(memberNumber),
      ]),
    )
    .option("--replace-pending", "replace another change that is pending");
}
