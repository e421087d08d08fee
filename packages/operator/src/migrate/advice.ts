// Puts the open steps of `destiny migrate --check` into words (docs/new-release.md).
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { parametersOf } from "@destiny/node/genesis/genesis";
import { type BridgeCause, runsOwnService } from "@destiny/node/genesis/older-data";
import { type BridgeRelease, bridgesFrom, packedNameOf } from "../bridge/releases.ts";
import type { Findings } from "./findings.ts";
import { openChanges } from "./steps.ts";

/** What a user does with examined data. */
export interface Advice {
  /** The open steps, in their order. Empty if this version runs the data as it is. */
  readonly steps: readonly string[];
  /** Further sentences, such as the command that takes all steps on one machine. */
  readonly remarks: readonly string[];
}

const NEXT_VERSION_STEP =
  'Give the service a next version with rules: "0.7". First run destiny build OLD. Then write that line, raise version, ' +
  "and delete previous and the old conversions, which would run twice. A version that is no whole number names previous instead. " +
  "Test it, because calls now have a limit of work. Build it, restart the replicas with its file one at a time, " +
  "and run destiny upgrade --program FILE.";
const KEEP_THE_LINE =
  'If you have deleted the line rules: "0.7" from the running version, put it back, and check again. Never add it to a version that has run without it.';
const CHECKPOINT_STEP =
  "Wait until destiny status shows no background work but failed entries. Then run destiny export, which takes a checkpoint.";

/** `path` is the examined path, as a shell takes it. */
export function adviceFor(findings: Findings, path: string): Advice {
  const { kind } = findings;
  if (kind === "export") return adviceForExport(findings, path);
  return kind === "history" || kind === "mirror"
    ? adviceForHistory(findings)
    : adviceForReplicas(findings, path);
}

function adviceForReplicas(findings: Findings, path: string): Advice {
  const { kind, causes, behind = [] } = findings;
  const level = levelOf(findings);
  const rejoin = (folder: string): string =>
    `stop it, move ${folder}/data away, and start it with this version: it then fetches the state, as after the loss of a disk`;
  if (causes.length === 0) {
    const raise = "Start the replicas with this version one at a time, and then run destiny upgrade.";
    return {
      steps: behind.map((folder) => `A replica has missed the migration: ${rejoin(folder)}.`),
      remarks: level < NEWEST_FEATURE_LEVEL ? [raise] : [],
    };
  }
  const bridges = bridgesOf(findings);
  const next = nextOptionOf(findings) && ` --program OLD${nextOptionOf(findings)}`;
  return {
    steps: [
      ...bridges.flatMap((bridge) => stepsWith(bridge, findings)),
      "Install this version one replica at a time, and run destiny upgrade.",
    ],
    remarks: [
      ...(has(causes, "rules") ? [KEEP_THE_LINE] : []),
      kind === "cluster"
        ? `On one machine, this command takes the bridge's steps on a copy: destiny migrate --dir ${path} --out NEW ${optionsOf(bridges)}${next}`
        : `If the other replicas have taken these steps without this one, ${rejoin(path)}.`,
    ],
  };
}

function stepsWith(bridge: BridgeRelease, { epochs, causes, unknownRules }: Findings): string[] {
  const changes = openChanges(epochs, bridge, "OLD").map(
    ({ purpose, args }) => `Run destiny ${args.join(" ")}, to ${purpose}.`,
  );
  return [
    `Install the bridge, ${packedNameOf(bridge)}, one replica at a time, with the present program. Finish or cancel a pending change. The commands up to the last step are those of the bridge.`,
    ...changes,
    ...(has(causes, "rules") ? [NEXT_VERSION_STEP] : []),
    ...(unknownRules === undefined ? [] : [`Only if the service lacks rules: "0.7": ${NEXT_VERSION_STEP}`]),
    CHECKPOINT_STEP,
  ];
}

function adviceForExport(findings: Findings, path: string): Advice {
  const { causes, epochs } = findings;
  const restore = `destiny init --from ${path} --cluster client.json${epochs.some(runsOwnService) ? " --program FILE" : ""}`;
  if (causes.length === 0) return { steps: [], remarks: [`To restore it, run ${restore}.`] };
  if (!has(causes, "collections")) {
    const edit =
      'Write rules: "0.7" into that version of the service, and test it, because calls now have a limit of work.';
    return {
      steps: [edit, `Restore the export with that program: ${restore} --pin-program. It needs no bridge.`],
      remarks: [],
    };
  }
  const write =
    'Keep a copy of the program as OLD. As NEXT, write its next version: with rules: "0.7" and a raised version, and without previous and the old conversions.';
  return {
    steps: [
      ...(has(causes, "rules") ? [write] : []),
      `Make a migrated cluster of the export: destiny migrate --from ${path} --cluster client.json --out NEW ${optionsOf(bridgesOf(findings))} --program OLD${nextOptionOf(findings)}`,
    ],
    remarks: ["For other machines or another protocol, export that cluster, and restore its export."],
  };
}

function adviceForHistory(findings: Findings): Advice {
  const options = optionsOf(bridgesFrom(0));
  const isMirror = findings.kind === "mirror";
  const remarks = isMirror
    ? []
    : ["This version follows the history and verifies its certificates without a bridge."];
  if (findings.causes.length === 0) return { steps: [], remarks };
  const step = isMirror
    ? `Migrate the cluster, and then start destiny mirror once with ${options}, which executes the older epochs.`
    : `To execute the older epochs, give ${options} to destiny audit and destiny calls.`;
  return { steps: [step], remarks };
}

function nextOptionOf({ causes, unknownRules }: Findings): string {
  if (has(causes, "rules")) return " --next NEXT";
  return unknownRules === undefined ? "" : " [--next NEXT]";
}

function levelOf({ epochs }: Findings): number {
  return parametersOf(present(epochs.at(-1), "the genesis")).featureLevel;
}

function bridgesOf(findings: Findings): BridgeRelease[] {
  return bridgesFrom(Math.min(levelOf(findings), OLDEST_FEATURE_LEVEL));
}

function optionsOf(bridges: readonly BridgeRelease[]): string {
  return bridges.map((each) => `--bridge ${packedNameOf(each)}`).join(" ");
}

function has(causes: readonly BridgeCause[], kind: BridgeCause["kind"]): boolean {
  return causes.some((each) => each.kind === kind);
}
