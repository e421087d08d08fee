import { isAbsolute, relative, sep } from "node:path";
import {
  CATALOGUE,
  DEFAULT_PROTOCOL,
  defaultReplicas,
  fewestReplicas,
  findProtocol,
  type Protocol,
  type ProtocolFacts,
} from "@destiny/core/catalogue";
import { COMPOSITIONS, type Composition } from "@destiny/core/own/definition";
import { type Command, InvalidArgumentError, Option } from "commander";
import { UsageError } from "../output/failure.ts";
import { replicasOption, withShownDefault } from "./options.ts";

type Use = "simulation" | "cluster";

/** Whether the text is the path of a protocol's file, and not the name of a protocol. */
export function isProtocolFile(text: string): boolean {
  return /\.m?[jt]s$/i.test(text);
}

/** `--protocol` of a command that also takes a file. The command needs {@link takeProtocolFiles}. */
export function protocolOrFileOption(named: readonly ProtocolFacts[] = CATALOGUE): Option {
  const choices = `one of ${named.map(({ name }) => name).join(", ")}, or your own in a .ts, .js or .mjs file`;
  return new Option("-p, --protocol <name>", choices).argParser((text) => {
    if (isProtocolFile(text) || named.some(({ name }) => name === text)) return text;
    throw new InvalidArgumentError(`Choose ${choices}.`);
  });
}

/** `--protocol` of a new cluster. The default is only shown, because an existing cluster or an export has its own. */
export function clusterProtocolOption(): Option {
  return withShownDefault(protocolOrFileOption(), DEFAULT_PROTOCOL);
}

/** `--replicas` of a new cluster. The default is only shown, because it depends on the protocol. */
export function clusterSizeOption(): Option {
  const usual = `${defaultReplicas(DEFAULT_PROTOCOL)}, or ${defaultReplicas("destiny")} with trusted signers`;
  return withShownDefault(replicasOption(), usual);
}

/**
 * Adds `--compose` to a command. Before the command's action runs, the files in the option (`protocol`, or
 * the list `protocols`) are loaded and replaced by the names of their protocols.
 */
export function takeProtocolFiles(command: Command, use: Use, option = "protocol"): Command {
  const description =
    "how the agreement in a protocol's file runs: with one primary, or as the instances of DQBFT or RCC (default: single)";
  return command
    .addOption(new Option("--compose <how>", description).choices(COMPOSITIONS))
    .hook("preAction", () => loadFiles(command, use, option));
}

async function loadFiles(command: Command, use: Use, option: string): Promise<void> {
  const given: string | readonly string[] | undefined = command.getOptionValue(option);
  const compose: Composition | undefined = command.getOptionValue("compose");
  const texts = [given ?? []].flat();
  if (!texts.some(isProtocolFile)) {
    if (compose === undefined) return;
    throw new UsageError(`--compose is for a protocol in a file: add --${option} ./my-protocol.ts`);
  }
  const load = await loaderFor(use);
  const names: string[] = [];
  for (const text of texts) names.push(isProtocolFile(text) ? (await load(text, compose)).name : text);
  command.setOptionValueWithSource(option, typeof given === "string" ? names[0] : names, "cli");
  if (option === "protocol") fitReplicas(command);
}

/** Raises the default of `--replicas` if a user's protocol needs more replicas. */
function fitReplicas(command: Command): void {
  if (command.getOptionValueSource("replicas") !== "default") return;
  const { protocol, replicas } = command.opts<{ protocol: string; replicas: number }>();
  command.setOptionValueWithSource("replicas", fewestReplicas(protocol, replicas), "default");
}

/** The command-line arguments that select the protocol of this name. */
export function protocolArguments(name: string): string {
  const source = findProtocol(name)?.source;
  if (source === undefined) return `--protocol ${name}`;
  const near = relative(process.cwd(), source.file);
  const path = near.startsWith("..") || isAbsolute(near) ? source.file : `.${sep}${near}`;
  const quoted = /^[\w./@+-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
  const { compose = "single" } = source;
  return `--protocol ${quoted}${compose === "single" ? "" : ` --compose ${compose}`}`;
}

async function loaderFor(use: Use): Promise<(file: string, compose?: Composition) => Promise<Protocol>> {
  if (use === "cluster") return (await import("@destiny/node/protocols/load-protocol")).loadProtocol;
  return (await import("@destiny/node/protocols/load-for-simulation")).loadForSimulation;
}
