import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import type { BridgeCause } from "@destiny/node/genesis/older-data";
import { OlderDataError } from "@destiny/node/genesis/older-data";
import { openBridge } from "@destiny/operator/bridge/bridge";
import { bridgesFrom, packedNameOf } from "@destiny/operator/bridge/releases";
import { isForBridge } from "@destiny/operator/history/needs-bridge";
import type { Command } from "commander";
import { type ClientOptions, descriptionPath } from "../cluster/find-cluster.ts";
import { type BridgeOptions, bridgeNodeOption, bridgeOption } from "../options/bridge-options.ts";
import { EXIT, Failure, UsageError } from "../output/failure.ts";
import { interruption } from "../output/interruption.ts";
import { note } from "../output/print.ts";

/** How a command's last message begins. */
const FAILURE_PREFIX = "destiny: ";
/** The options that the bridge does not get as they were typed. */
const OWN_OPTIONS = ["--bridge", "--bridge-node", "--dir", "--connect"];

/** One run of a command by the bridge. */
export interface BridgeRun<Output> {
  /** The user's options that the bridge does not get, and those that it gets in addition. */
  readonly without?: readonly string[];
  readonly more?: readonly string[];
  /** Reads the standard output to its end. */
  readonly read: (output: Readable) => Promise<Output>;
  /** Gets each line of the standard error, except the message of a failure. */
  readonly onNote: (line: string) => void;
}

/** A command that the bridge runs again, with the user's arguments, if the data needs the bridge. */
export class BridgedCommand {
  readonly #command: Command;
  /** Commander keeps only the parsed values. */
  readonly #typed: { readonly flag: string; readonly value: string | undefined }[] = [];

  /** Adds the options that name the bridge. `command` must have all its other options. */
  constructor(command: Command) {
    this.#command = command.addOption(bridgeOption()).addOption(bridgeNodeOption());
    for (const option of command.options)
      command.on(`option:${option.name()}`, (value) => this.#typed.push({ flag: option.long ?? "", value }));
  }

  /** Whether the user has named a bridge. */
  get isGiven(): boolean {
    return this.#command.opts<BridgeOptions>().bridge !== undefined;
  }

  /**
   * Throws `error` unless the user has named a bridge that may succeed in this version's place. `subject` names
   * the data, and `alternative` is a clause with another way.
   */
  check(error: unknown, subject: string, alternative?: string): void {
    if (isForBridge(error) && this.isGiven) return;
    if (!(error instanceof OlderDataError)) throw error;
    throw new UsageError(`${subject} needs the bridge: ${adviceFor(error.causes, alternative)}`);
  }

  /** Runs the bridge. `failure` is the error with which the bridge has ended, or null. */
  async run<Output>(run: BridgeRun<Output>): Promise<{ output: Output; failure: Error | null }> {
    const { bridge = "", bridgeNode: node } = this.#command.opts<BridgeOptions>();
    const opened = await openBridge({ bridge, node, log: note });
    const child = opened.start(this.#argumentsFor(run), ["pipe", "pipe"], interruption());
    const [[status, signal], output, message] = await Promise.all([
      once(child, "close"),
      run.read(child.stdout as Readable),
      readNotes(child.stderr as Readable, run.onNote),
    ]).finally(() => child.kill());
    if (status === EXIT.done) return { output, failure: null };
    interruption().throwIfAborted();
    const text = `the bridge ${message ? `says: ${message}` : `has ended with ${signal ?? `status ${status}`}`}`;
    return { output, failure: status === EXIT.usage ? new UsageError(text) : new Failure(text) };
  }

  #argumentsFor({ without = [], more = [] }: BridgeRun<unknown>): string[] {
    const options = this.#command.opts<Pick<ClientOptions, "dir" | "connect">>();
    // The environment may have named the cluster.
    const cluster =
      (options.dir ?? options.connect) === undefined ? [] : [`--connect=${descriptionPath(options)}`];
    const typed = this.#typed
      .filter(({ flag }) => !(OWN_OPTIONS.includes(flag) || without.includes(flag)))
      .map(({ flag, value }) => (value === undefined ? flag : `${flag}=${value}`));
    return [this.#command.name(), ...cluster, ...typed, ...more, "--", ...this.#command.args];
  }
}

/** Says why data needs the bridge, and what the user can do. */
export function adviceFor(causes: readonly BridgeCause[], alternative?: string): string {
  const file = bridgesFrom(0).map(packedNameOf).join(" or ");
  const advice = `Add --bridge ${file}, which npm run bridge packs in a clone of Destiny`;
  return `${causes.map(({ text }) => text).join("; ")}. ${advice}${alternative ? `, or ${alternative}` : ""}`;
}

/** Returns the message of a failure, which ends the standard error; empty if there is none. */
async function readNotes(input: Readable, onNote: (line: string) => void): Promise<string> {
  const message: string[] = [];
  for await (const line of createInterface({ input }))
    if (message.length > 0 || line.startsWith(FAILURE_PREFIX)) message.push(line);
    else onNote(line);
  return message.join("\n").slice(FAILURE_PREFIX.length);
}
