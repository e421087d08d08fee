import { Option } from "commander";

/** The options of a command that may need an earlier release to execute older data. */
export interface BridgeOptions {
  readonly bridge?: string;
  readonly bridgeNode?: string;
}

/** `--bridge`: the earlier release that executes older data. */
export function bridgeOption(): Option {
  return new Option(
    "--bridge <file>",
    "the release that executes older data: its packed file, or a folder in which it is installed or built",
  );
}

/** `--bridge-node`: the Node that runs the bridge. */
export function bridgeNodeOption(): Option {
  return new Option(
    "--bridge-node <file>",
    "the program of the Node that runs the bridge (default: this one)",
  );
}
