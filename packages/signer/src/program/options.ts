import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import type { SignerCard } from "../card.ts";
import { type Address, parseListen } from "../connection/address.ts";
import { INSTANCES_MAX } from "../counters/binding.ts";
import type { HostBinding } from "../external-keys.ts";
import { UNBOUND } from "../folder/signer-directory.ts";

/**
 * The options of one command. Every accessor throws `ConfigurationError` if its option is missing or invalid.
 */
export class Options {
  readonly #values: Readonly<Record<string, unknown>>;

  /** `names` are the options that the command takes, each with a value. */
  constructor(args: readonly string[], names: readonly string[]) {
    const options = Object.fromEntries(names.map((name) => [name, { type: "string" as const }]));
    try {
      this.#values = parseArgs({ args: [...args], options }).values;
    } catch (error) {
      throw new ConfigurationError(`${(error as Error).message}: see --help`);
    }
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  text(name: string): string {
    const value = this.#values[name];
    if (typeof value === "string" && value !== "") return value;
    throw new ConfigurationError(`--${name} is missing: see --help`);
  }

  /** `--dir`, as an absolute path. */
  get directory(): string {
    return resolve(this.text("dir"));
  }

  /** `--listen`, if present. */
  get listen(): Address | undefined {
    return this.has("listen") ? parseListen(this.text("listen")) : undefined;
  }

  /** `--certificates`; a list if absent. */
  get scheme(): SignerCard["scheme"] {
    const scheme = this.has("certificates") ? this.text("certificates").toLowerCase() : "list";
    if (scheme === "list" || scheme === "multisig") return scheme;
    throw new ConfigurationError("--certificates must be list or multisig: a threshold key needs a dealer");
  }

  /** The options of `bind`. */
  get binding(): HostBinding {
    const digests = { cluster: this.#digest("cluster"), hostCertificate: this.#digest("host-certificate") };
    if (!this.has("replica") && !this.has("instances")) return { ...digests, ...UNBOUND };
    const replica = this.#whole("replica", 0, REPLICAS_MAX - 1);
    return { ...digests, replica, instances: this.#whole("instances", 1, INSTANCES_MAX) };
  }

  /** Also takes the form that OpenSSL prints. */
  #digest(name: string): string {
    const hex = this.text(name).trim().replaceAll(":", "").toLowerCase();
    if (/^[\da-f]{64}$/.test(hex)) return hex;
    throw new ConfigurationError(`--${name} must be a SHA-256 digest of 64 hexadecimal digits`);
  }

  #whole(name: string, least: number, most: number): number {
    const value = /^\d+$/.test(this.text(name)) ? Number(this.text(name)) : -1;
    if (value >= least && value <= most) return value;
    throw new ConfigurationError(`--${name} must be a whole number from ${least} to ${most}`);
  }
}
