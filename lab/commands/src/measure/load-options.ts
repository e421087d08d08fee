import { decimal, jsonOption, orSize, whole } from "@destiny/cli/options/options";
import { UsageError } from "@destiny/cli/output/failure";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { LIMITS } from "@destiny/core/wire/limits";
import { type Command, Option } from "commander";

/** The options of the load in `bench` and `load`. Times are in seconds. */
export interface LoadOptions {
  readonly clients: number;
  readonly generators: number;
  readonly bundle: number;
  readonly payload: number;
  readonly keys: number;
  readonly duration: number;
  readonly warmup: number;
  readonly json?: true;
}

/** An allowance for each command's key and encoding, besides its value. */
const PER_COMMAND_BYTES = 64;
const DAY_SECONDS = 86_400;

export function withLoadOptions(command: Command): Command {
  const add = (flags: string, description: string, read: (text: string) => number, value: number): void => {
    command.addOption(new Option(flags, description).argParser(read).default(value));
  };
  add("-c, --clients <n>", "clients, each with a key and one request under way", whole(1, 10_000), 64);
  add("-b, --bundle <n>", "commands that one signature covers", whole(1, LIMITS.requestCommandsMax), 1);
  add("--payload <bytes>", "size of each value written", orSize(whole(0, VALUE_BYTES_MAX)), 512);
  add("--keys <n>", "how many different keys are written", whole(1, 100_000_000), 10_000);
  add("-d, --duration <seconds>", "how long to measure", decimal(0.1, 7 * DAY_SECONDS), 10);
  add(
    "--warmup <seconds>",
    "how long the load runs before the measurement begins",
    decimal(0, DAY_SECONDS),
    3,
  );
  add("--generators <n>", "how many processes run the clients", whole(1, 64), 1);
  return command.addOption(jsonOption());
}

/** Throws if a bundle would exceed the largest size of a request. */
export function checkBundle({ bundle, payload }: LoadOptions): void {
  const most = Math.floor(LIMITS.requestBytesMax / (payload + PER_COMMAND_BYTES));
  if (bundle <= most) return;
  throw new UsageError(
    `a request of ${bundle} values of ${payload} bytes is too long: give --bundle ${most} or less`,
  );
}
