import { quoteName } from "@destiny/node/genesis/client-names";
import { foundingDigestOf, readFoundingFile } from "@destiny/node/genesis/founding-data";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { historyOf } from "@destiny/node/genesis/history-readers";
import { issuersOf } from "@destiny/node/genesis/issuers";
import type { ClusterPlan } from "@destiny/operator/init/init-cluster";
import { describeFirstProgram } from "@destiny/operator/local/describe-program";
import { Option } from "commander";
import { readClientIds, readClients } from "../change/client-ids.ts";
import { shellWord } from "../output/command-name.ts";
import { UsageError } from "../output/failure.ts";
import { note } from "../output/print.ts";
import { ISSUER_FORMS, readIssuers } from "../users/issuer-arguments.ts";
import { type HistoryOptions, historyChoiceOf } from "./history-options.ts";
import { repeated } from "./options.ts";

/** The options of `init` and `up` that name a new cluster's service, founding data and clients. */
export interface FoundingOptions extends HistoryOptions {
  readonly program?: string;
  readonly with?: string;
  readonly clients?: readonly string[];
  readonly named?: true;
  readonly anyone?: true;
  readonly issuer?: readonly string[];
}

/** `--with`: the founding data. */
export function withOption(): Option {
  return new Option("--with <file>", "JSON file whose value the service's function initial gets");
}

/** `--clients`: who may submit. */
export function clientsOption(beside = "client.key and the gateways", flags = "--clients <keys...>"): Option {
  return new Option(
    flags,
    `the keys that may call beside ${beside}: ids, key files, or files with an id on each line or as JSON; may be repeated`,
  ).argParser(repeated);
}

/** `--anyone`: the cluster has no list of clients. */
export function anyoneOption(): Option {
  return new Option("--anyone", "admit every key, so that whoever reaches the cluster can call").conflicts(
    "clients",
  );
}

/** `--named`: a list of clients gives their keys names. */
export function namedOption(): Option {
  return new Option(
    "--named",
    "take the text beside each id in the list of clients as that key's name, context.callerName",
  );
}

/** `--issuer`: an organisation that certifies its users' keys by itself. */
export function issuersOption(): Option {
  return new Option(
    "--issuer <issuer>",
    `lets an organisation certify keys: ${ISSUER_FORMS}; may be repeated`,
  ).argParser(repeated);
}

/** Reads the files of `--clients`. */
export function clientsPlan({
  anyone,
  clients,
  named,
  program,
}: FoundingOptions): Pick<ClusterPlan, "admission" | "clientNames"> {
  if (clients === undefined) {
    if (named)
      throw new UsageError("--named takes names from a list of clients: give it with --clients FILE");
    return anyone ? { admission: "anyone" } : {};
  }
  if (named) {
    const list = readClients(clients, { named });
    return { admission: list.clients, clientNames: list.names };
  }
  const onLabels = (file: string): void =>
    note(`the service will not see the names in ${file}: that needs --named`);
  return { admission: readClientIds(clients, program === undefined ? undefined : onLabels) };
}

/**
 * Reads the files that the options name. Runs the service's `initial` on the founding data, to refuse a
 * cluster that could not start.
 */
export async function foundingPlan(
  options: FoundingOptions,
): Promise<
  Pick<
    ClusterPlan,
    | "service"
    | "isOutsideRealm"
    | "sharesGlobals"
    | "translations"
    | "founding"
    | "admission"
    | "clientNames"
    | "issuers"
    | "history"
  >
> {
  const { program, with: file } = options;
  if (file !== undefined && program === undefined) {
    throw new UsageError("--with passes data to a service of your own: name the service with --program FILE");
  }
  const founding = file === undefined ? undefined : readFoundingFile(file);
  const clients = clientsPlan(options);
  const issuers = readIssuers(options.issuer);
  const described = program === undefined ? undefined : await describeFirstProgram(program, founding);
  return { ...described, founding, ...clients, issuers, history: historyChoiceOf(options) };
}

/** Throws if the options ask for other founding data or other clients than an existing cluster has. */
export function checkFoundedAlike(genesis: Genesis, options: FoundingOptions, directory: string): void {
  const { admission, replicas } = genesis;
  const refuse = (flag: string, what: string): never => {
    throw new UsageError(
      `the cluster in ${directory} was made ${what}: leave ${flag} out, or take a new --dir, or delete that folder with its data`,
    );
  };
  if (options.with !== undefined) {
    const given = foundingDigestOf({ founding: readFoundingFile(options.with) });
    const kept = foundingDigestOf(genesis);
    if (kept === undefined) refuse("--with", "without founding data");
    else if (given !== kept) refuse("--with", "with other founding data");
  }
  checkSameHistory(genesis, options, directory);
  checkSameIssuers(genesis, options, directory);
  const { program: _, ...listOptions } = options;
  const { admission: ids, clientNames = {} } = clientsPlan(listOptions);
  if (ids === undefined) return;
  if (ids === "anyone") return checkOpen(genesis, directory);
  const listed = new Set(
    admission.type === "list" ? admission.clients : refuse("--clients", "for any client"),
  );
  const isIncluded = ids.every((id) => listed.delete(id));
  // The genesis also lists the gateways and client.key.
  if (!isIncluded || listed.size > replicas.length + 1) refuse("--clients", "for other clients");
  if (Object.entries(clientNames).some(([id, name]) => admission.names?.[id] !== name)) {
    throw new UsageError(
      `the cluster in ${directory} does not have the names of ${options.clients?.join(" ")}: leave --named out, and change the names with destiny clients add --named`,
    );
  }
}

function checkOpen({ admission }: Genesis, directory: string): void {
  if (admission.type === "anyone") return;
  throw new UsageError(
    `the cluster in ${directory} admits only listed keys: leave --anyone out, and open it with destiny clients add anyone --dir ${shellWord(directory)}`,
  );
}

function checkSameIssuers({ admission }: Genesis, options: FoundingOptions, directory: string): void {
  for (const [name, key] of Object.entries(readIssuers(options.issuer))) {
    if (issuersOf(admission).get(name) === key) continue;
    throw new UsageError(
      `the cluster in ${directory} was not made with this issuing key of ${quoteName(name)}: leave --issuer out, and see destiny issuers list`,
    );
  }
}

function checkSameHistory(genesis: Genesis, options: HistoryOptions, directory: string): void {
  const present = historyOf(genesis);
  const { readers = present.readers, auditors = [] } = historyChoiceOf(options);
  const missing = auditors.find((key) => !present.auditors.includes(key));
  if (readers !== present.readers)
    throw new UsageError(
      `the history of the cluster in ${directory} is for ${present.readers}: leave --history out, and change that with destiny history --readers ${readers}`,
    );
  if (missing !== undefined)
    throw new UsageError(
      `the cluster in ${directory} has no auditor ${missing}: leave --auditor out, and add the key with destiny history --add-auditor`,
    );
}
