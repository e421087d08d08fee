import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import type { Digest } from "@destiny/core/kernel/ids";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { auditHistory } from "@destiny/operator/history/audit";
import type { AuditReport, BridgeReport } from "@destiny/operator/history/audit-report";
import type { AuditedChange } from "@destiny/operator/history/audited-changes";
import { type CodeChoice, loadAuditedServices } from "@destiny/operator/history/audited-service";
import type { Finding } from "@destiny/operator/history/finding";
import { describeLater } from "@destiny/operator/history/later-level";
import { Command, InvalidArgumentError, Option } from "commander";
import { type ClientOptions, findCluster, withClusterOptions } from "../../cluster/find-cluster.ts";
import { withCodeOptions } from "../../options/code-options.ts";
import { jsonOption } from "../../options/options.ts";
import { EXIT, UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { invocation } from "../../output/invocation.ts";
import { formatPairs, note, printJson, printLine, round } from "../../output/print.ts";
import { Progress } from "../../output/progress.ts";
import { adviceFor, BridgedCommand, type BridgeRun } from "../../reading/bridged-command.ts";

const EXAMPLES = `
Examples:
  destiny audit history --connect client.json
  destiny audit history --connect client.json --allow-code approved
  destiny audit history --connect client.json --program service.ts --json
  destiny audit history --connect client.json --from cluster.export

Needs no network, and changes nothing. Verifies every handover, certificate and signature, executes every command
from the genesis or the export on, and compares the results and the states with the certified ones. Name the cluster
that you trust with --connect, --dir or --cluster; only the newest client.json exposes slots that retired keys have
certified. Each epoch runs with the code that the history carries, if --allow-code allows it; destiny versions shows
that code. Exit status 0 if the history holds, 1 for a finding, 2 for wrong usage or missing code.

Epochs that are too old for this version go to --bridge. Without it, their certificates are verified, no slot is
executed, and the exit status is 2. The audit ends before an epoch whose feature level needs a newer Destiny. That
version continues with --from the export that --state has written. The export has no bytes of attachments, and so is no
backup.`;

interface AuditOptions extends Pick<ClientOptions, "dir" | "connect">, CodeChoice {
  readonly from?: string;
  readonly state?: string;
  readonly cluster?: Digest;
  readonly json?: true;
}

/** `destiny audit`: verifies and executes what `destiny follow` has written. */
export function auditCommand(): Command {
  const command = new Command("audit")
    .description("verify a followed history offline, and execute it again from the genesis")
    .argument("<folder>", "the folder that destiny follow has written")
    .option(
      "--from <export>",
      "begin with the state of this export, for a history that lacks the first slots",
    )
    .addOption(stateOption());
  withClusterOptions(withCodeOptions(command))
    .addOption(
      new Option("--cluster <identity>", 'the field "cluster" of client.json, instead of the file').argParser(
        identityOf,
      ),
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  const bridged = new BridgedCommand(command);
  return command.action((folder, options) => audit(folder, options, bridged));
}

/** `--state`, which hands an audit over to a later version. */
export function stateOption(): Option {
  return new Option("--state <file>", "write the last state as an export, if the audit ends with an epoch");
}

/** Throws if slots were not executed, or if `--state` has given a `path` and the audit has ended within an epoch. */
export function checkComplete(
  { unexecuted, state, holdsThrough }: AuditReport,
  path: string | undefined,
): void {
  if (unexecuted !== null) {
    const advice = adviceFor(unexecuted.causes, "give --from an export from after the migration");
    throw new UsageError(
      `slots ${unexecuted.first} to ${unexecuted.last} were not executed, because the history needs the bridge: ${advice}`,
    );
  }
  if (path === undefined || state !== null) return;
  throw new UsageError(
    `${path} is not written: no handover vouches for the state after slot ${holdsThrough}. Use destiny export`,
  );
}

/** The lines that say how a later version continues an audit. */
export function describeContinuation({ later, state }: AuditReport): string[] {
  if (later === null) return state === null ? [] : [`${state} has the state after that slot.`];
  const from = state === null ? "an export that --state writes here" : state;
  return [`${describeLater(later)}. That version continues with --from ${from}.`];
}

function identityOf(text: string): Digest {
  if (!/^[0-9a-f]{64}$/i.test(text)) throw new InvalidArgumentError("Give 64 hexadecimal digits.");
  return toDigest(fromHex(text));
}

function trustOf(options: AuditOptions): {
  cluster: Digest | undefined;
  trusted: ClusterDescription | undefined;
} {
  const isNamed = options.dir !== undefined || options.connect !== undefined;
  const named = isNamed ? findCluster(options) : undefined;
  const cluster = options.cluster ?? named?.cluster;
  return { cluster, trusted: named?.cluster === cluster ? named : undefined };
}

async function audit(folder: string, options: AuditOptions, bridged: BridgedCommand): Promise<void> {
  const progress = new Progress();
  const start = performance.now();
  const report = await auditHistory({
    dir: folder,
    ...trustOf(options),
    from: options.from,
    state: options.state,
    bridge: bridged.isGiven ? (state) => auditByBridge(bridged, state) : undefined,
    signal: interruption(),
    log: note,
    services: async () => loadAuditedServices({ ...options, dir: folder, log: note }),
    onProgress: ({ holdsThrough, commands }) => progress.update(`slot ${holdsThrough}, ${commands} commands`),
  }).finally(() => progress.clear());
  const seconds = round((performance.now() - start) / 1_000);
  if (options.json)
    printJson({ holds: report.finding === null && report.unexecuted === null, ...report, seconds });
  else printLine(describe(folder, report, seconds));
  const differs = report.finding?.kind === "result" || report.finding?.kind === "state";
  if (differs && options.program === undefined && report.cluster?.service === null)
    note(
      "The audit has run the key-value store. If the cluster runs another service, name it with --program.",
    );
  if (report.finding !== null) invocation().exitCode = EXIT.failed;
  else checkComplete(report, options.state);
}

async function auditByBridge(bridged: BridgedCommand, state: string | undefined): Promise<BridgeReport> {
  const { output, failure } = await bridged.run({
    ...olderPartOf(state, "--json"),
    without: ["--state"],
    read: text,
  });
  // The bridge also fails for a finding, which its report has.
  if (output === "") throw failure;
  const { holds: _, seconds: _seconds, ...report } = JSON.parse(output);
  return report;
}

/** What the bridge needs to audit its part of a history. Its own conclusion is not shown. */
export function olderPartOf(
  state: string | undefined,
  ...flags: string[]
): Pick<BridgeRun<unknown>, "more" | "onNote"> {
  note("the bridge executes the older epochs");
  return {
    more: state === undefined ? flags : [...flags, `--state=${state}`],
    onNote(line: string): void {
      if (/^warning: (?!up to slot)/.test(line)) note(line);
    },
  };
}

function describe(folder: string, report: AuditReport, seconds: number): string {
  const { cluster, finding, stateThrough, commands, checkpoints, certificates, after } = report;
  if (cluster === null) return finding === null ? "" : describeFinding(folder, finding);
  const { name, protocol, identity, isTrusted } = cluster;
  const facts = formatPairs([
    ["cluster", `${name} (${protocol}), ${identity}`],
    ...serviceLines(report).map((line, index): [string, string] => [index === 0 ? "service" : "", line]),
    ["certificates", `${certificates} verified`],
    ...bridgeRows(report),
    [
      "commands",
      `${commands} executed in ${seconds} s${after === 0 ? "" : `, on the export's state after slot ${after}`}`,
    ],
    [
      "checkpoints",
      checkpoints === 0 ? "none compared" : `${checkpoints} equal, the last at slot ${stateThrough}`,
    ],
  ]);
  const caveat =
    "No trusted cluster was named: compare the identity above with your client.json, or give --connect.";
  const end = [verdictOf(folder, report), ...describeContinuation(report), ...(isTrusted ? [] : [caveat])];
  return [facts, "", ...report.changes.flatMap(describeChange), ...end].join("\n");
}

function bridgeRows({ bridgedThrough }: AuditReport): [string, string][] {
  return bridgedThrough === null ? [] : [["bridge", `has executed the slots up to ${bridgedThrough}`]];
}

function verdictOf(folder: string, { finding, unexecuted, holdsThrough }: AuditReport): string {
  const last = unexecuted?.last ?? holdsThrough;
  const reach = `${finding === null ? "" : "only "}up to ${last === 0 ? "the genesis" : `slot ${last}`}`;
  const verdict =
    unexecuted === null
      ? `The history holds ${reach}.`
      : `The history is certified and complete ${reach}. Its results are not checked.`;
  return finding === null ? verdict : `${describeFinding(folder, finding)}\n${verdict}`;
}

function serviceLines({ cluster, versions }: AuditReport): string[] {
  if (versions.length === 0)
    return [cluster?.service ? `${cluster.service.name}, not executed` : "not named in the genesis"];
  return versions.map(({ name, version, fromSlot }, index) => {
    const next = versions[index + 1];
    const slots = next === undefined ? `from slot ${fromSlot}` : `slots ${fromSlot} to ${next.fromSlot - 1}`;
    return `${name}, version ${version}, ${slots}`;
  });
}

function describeChange(change: AuditedChange): string[] {
  const { after, difference, approvedBy, administrators, isExecuted } = change;
  return [
    ...difference,
    `  approved by ${approvedBy.length} of ${administrators} administrators: ${approvedBy.join(", ")}`,
    `  in force after slot ${after}; ${isExecuted ? "the executed state is the certified one" : "certified, but not executed by this audit"}`,
    "",
  ];
}

/** Says where a history has failed its audit, and why. */
export function describeFinding(
  folder: string,
  { file, offset, length = 0, slot, entry, message }: Finding,
): string {
  const place = [
    file !== undefined && join(folder, file),
    offset !== undefined && (length > 1 ? `bytes ${offset} to ${offset + length - 1}` : `byte ${offset}`),
    slot !== undefined && `slot ${slot}`,
    entry !== undefined && `entry ${entry}`,
  ];
  return `FAILED at ${place.filter((part) => part !== false).join(", ")}\n${message}`;
}
