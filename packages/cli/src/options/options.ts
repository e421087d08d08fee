import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { readSize } from "@destiny/system/files/read-size";
import { InvalidArgumentError, Option } from "commander";
import { UsageError } from "../output/failure.ts";

const PORT_MIN = 16;
const PORT_MAX = 65_535;

/** Returns a parser for a whole number from `min` to `max`. Any other text is wrong usage. */
export function whole(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Give a whole number from ${min} to ${max}.`);
  };
}

/** Like {@link whole}, but allows fractions. */
export function decimal(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Give a number from ${min} to ${max}.`);
  };
}

/**
 * Extends the parser of a number of units, each of `unitBytes`, to sizes with a unit of their own, such as
 * `4Ki`.
 */
export function orSize(parse: (text: string) => number, unitBytes = 1): (text: string) => number {
  return (text) => {
    const { bytes, hasUnit } = readSize(text);
    return parse(Number.isNaN(bytes) ? text : `${hasUnit ? bytes / unitBytes : bytes}`);
  };
}

/** `--replicas`: the size of a cluster. The protocol decides which sizes are valid. */
export function replicasOption(): Option {
  return new Option("-n, --replicas <n>", "how many replicas").argParser(whole(1, REPLICAS_MAX));
}

/** Names a default in the help, without giving the option a value. */
export function withShownDefault(option: Option, shown: string): Option {
  option.description += ` (default: ${shown})`;
  return option;
}

/** `--slow`: the parameter c of SBFT. */
export function slowOption(): Option {
  return new Option(
    "--slow <c>",
    "replicas that may be slow without ending SBFT's fast path, beside f faulty ones: n = 3f + 2c + 1",
  )
    .argParser(whole(0, REPLICAS_MAX))
    .default(0);
}

/** `--replies`: how a cluster answers its clients. `usual` is the default that the help shows. */
export function repliesOption(usual = "proven"): Option {
  return new Option(
    "--replies <style>",
    `proven: one reply with a proof, which receipts and browsers need; plain: equal replies of several replicas (default: ${usual})`,
  ).choices(["proven", "plain"]);
}

/** The values of `--certificates`. */
const CERTIFICATES = ["list", "bls", "multisig", "threshold"] as const;
export type Certificates = (typeof CERTIFICATES)[number];

/** `--certificates`: how a cluster proves its decisions and replies. */
export function certificatesOption(): Option {
  return new Option(
    "--certificates <kind>",
    "list: Ed25519 signatures side by side; bls: multi-signatures for commits and threshold signatures for replies; " +
      "multisig or threshold: that kind for both (default: list up to 9 replicas, else bls)",
  ).choices(CERTIFICATES);
}

/** The schemes for a value of `--certificates`. Undefined means that the cluster's size decides. */
export function schemesOf(
  certificates: Certificates | undefined,
): Record<"commits" | "replies", Exclude<Certificates, "bls">> | undefined {
  if (certificates === undefined) return undefined;
  if (certificates === "bls") return { commits: "multisig", replies: "threshold" };
  return { commits: certificates, replies: certificates };
}

/**
 * An option for a port. The lowest ports are refused, because neighbouring ports are derived from this one.
 */
export function portOption(flags: string, description: string): Option {
  return new Option(flags, description).argParser(whole(PORT_MIN, PORT_MAX));
}

/** `--program`: the module or program with the service to replicate. */
export function programOption(remark = " (default: a key-value store)"): Option {
  return new Option(
    "--program <file>",
    `file of destiny build, module that exports a service of defineService, or program that calls replicaProgram${remark}`,
  );
}

/** `--access`: who may read and write which keys of the store. */
export function accessOption(): Option {
  return new Option(
    "--access <file>",
    "JSON file of rules that say which clients may read or write which prefixes of the key-value store (default: all may)",
  );
}

/** `--count` of a command that would otherwise print until Ctrl-C. */
export function countOption(what: string): Option {
  return new Option("--count <number>", `end after this many ${what}`).argParser(
    whole(1, Number.MAX_SAFE_INTEGER),
  );
}

/** `--json`: prints the result as one JSON value. */
export function jsonOption(): Option {
  return new Option("--json", "print exactly one JSON value");
}

/** `--accept-changed-results`: lets the replay of the log differ from what clients were told. */
export function acceptChangedResultsOption(): Option {
  return new Option(
    "--accept-changed-results",
    "start although an edited service gives other results for commands in the log; acknowledged commands may be undone",
  );
}

/** The highest seed of a simulation. */
export const SEED_MAX = 0xffff_ffff;

/** Reads one seed, or a range such as 1..500. */
export function seedRange(text: string): { first: number; last: number } {
  const match = /^(\d+)(?:\.\.(\d+))?$/.exec(text);
  const first = Number(match?.[1] ?? Number.NaN);
  const last = Number(match?.[2] ?? first);
  if (first <= last && last <= SEED_MAX) return { first, last };
  throw new InvalidArgumentError("Give a range of seeds, such as 1..500.");
}

/** Collects the values of an option that may be repeated. */
export function repeated(text: string, others: readonly string[] = []): string[] {
  return [...others, text];
}

/** `--deadline`: the seconds after which a command gives up. */
export function deadlineOption(description: string): Option {
  return new Option("--deadline <seconds>", description).argParser(decimal(0.1, 3600)).default(30);
}

/** Throws {@link UsageError} if a flag names a position that a cluster of `n` replicas lacks. */
export function checkReplica(flag: string, replica: number | undefined, n: number): void {
  if (replica !== undefined && replica >= n)
    throw new UsageError(`there is no replica ${replica}: give ${flag} a number from 0 to ${n - 1}`);
}
