import { DEFAULT_RETENTION } from "@destiny/core/parameters";
import type { ReplyStyle } from "@destiny/core/replica/execution/executor";
import { quotaOf } from "@destiny/node/genesis/quota";
import type { RestoreDecisions } from "@destiny/operator/export/restore-decisions";
import { readAccessFile } from "@destiny/operator/init/access-file";
import type { ClusterTerms } from "@destiny/operator/init/first-genesis";
import { type Command, Option } from "commander";
import { UsageError } from "../output/failure.ts";
import { note } from "../output/print.ts";
import { readIssuers } from "../users/issuer-arguments.ts";
import { clientsPlan, type FoundingOptions, foundingPlan } from "./founding-options.ts";
import { historyChoiceOf } from "./history-options.ts";
import { decimal, orSize, whole } from "./options.ts";

const MIB = 1_048_576;

/** The options that `init` and `assemble` share. */
export interface TermsOptions extends FoundingOptions {
  readonly name: string;
  readonly slow: number;
  readonly keepEvents: number;
  readonly keepEventsMib: number;
  readonly quota?: number;
  readonly share?: number;
  readonly replies?: ReplyStyle;
  readonly access?: string;
  readonly from?: string;
  readonly cluster?: string;
  readonly restoredAt?: number;
  readonly keepKeys?: true;
  readonly dropKeys?: true;
  readonly pinProgram?: boolean;
}

/** `--name`: the cluster's name. */
export function nameOption(): Option {
  return new Option("--name <name>", "the cluster's display name").default("destiny");
}

/** `--from`: the export that a new cluster begins with. */
export function fromOption(): Option {
  return new Option(
    "--from <file>",
    "begin with the state of this export, and with each setting of its cluster that no option or card replaces",
  ).conflicts(["with", "keepEvents", "keepEventsMib"]);
}

/** `--cluster`: the cluster from which the export of `--from` must come. */
export function originClusterOption(): Option {
  return new Option(
    "--cluster <file>",
    "needed with --from: the newest client.json of the exported cluster, or a folder of that cluster or of one of its replicas",
  );
}

/** `--keep-keys`: the decision that a restore needs if keys may have been removed after the export. */
export function keepKeysOption(): Option {
  return new Option(
    "--keep-keys",
    "with --from: keep the export's keys and access rules, although they may have ended after the export",
  );
}

/** `--drop-keys`: the opposite decision. */
export function dropKeysOption(): Option {
  return new Option(
    "--drop-keys",
    "with --from: take no client, auditor or issuer from the export, but only those that options or cards name",
  ).conflicts("keepKeys");
}

/** `--keep-events`: the length of the event log. */
export function keepEventsOption(): Option {
  return new Option("--keep-events <count>", "how many of the newest events are kept")
    .argParser(whole(1, 2 ** 40))
    .default(DEFAULT_RETENTION.eventsKept);
}

/** `--keep-events-mib`: the size of the event log. */
export function keepEventsMibOption(): Option {
  return new Option("--keep-events-mib <size>", "how many MiB of the newest events are kept at most")
    .argParser(orSize(decimal(1, MIB), MIB))
    .default(DEFAULT_RETENTION.eventBytesKept / MIB);
}

/** Throws if an option of a restore is given without `--from`. */
export function checkOrigin({
  from,
  cluster,
  restoredAt,
  keepKeys,
  dropKeys,
}: Pick<TermsOptions, "from" | "cluster" | "restoredAt" | "keepKeys" | "dropKeys">): void {
  if (from === undefined && (keepKeys || dropKeys))
    throw new UsageError("--keep-keys and --drop-keys are about an export: give the export with --from FILE");
  if (from === undefined && restoredAt !== undefined)
    throw new UsageError("--restored-at is the time of a restore: give the export with --from FILE");
  if (from === undefined && cluster !== undefined)
    throw new UsageError("--cluster names the origin of an export: give the export with --from FILE");
}

/**
 * Reads the files that the options name. With `--from`, options that are not given stay undefined, so that
 * the export's values apply.
 */
export async function termsOf(
  options: TermsOptions,
  command: Command,
): Promise<ClusterTerms & Pick<RestoreDecisions, "keepKeys" | "dropKeys">> {
  const { name, program, pinProgram, from } = options;
  checkOrigin(options);
  const quota = quotaOf({ quotaBytes: options.quota, shareBytes: options.share });
  const parameters = { slowReplicas: options.slow, replies: options.replies, ...quota };
  const access = options.access === undefined ? undefined : readAccessFile(options.access, note);
  if (from === undefined) {
    const retention = {
      eventsKept: options.keepEvents,
      eventBytesKept: Math.round(options.keepEventsMib * MIB),
    };
    return {
      name,
      program,
      pinProgram,
      access,
      parameters: { ...parameters, ...retention },
      ...(await foundingPlan(options)),
    };
  }
  const isTyped = (option: string): boolean => command.getOptionValueSource(option) === "cli";
  return {
    program,
    pinProgram,
    access,
    parameters: isTyped("slow") ? parameters : { replies: options.replies, ...quota },
    keepKeys: options.keepKeys,
    dropKeys: options.dropKeys,
    name: isTyped("name") ? name : undefined,
    ...clientsPlan(options),
    issuers: readIssuers(options.issuer),
    history: historyChoiceOf(options),
  };
}
