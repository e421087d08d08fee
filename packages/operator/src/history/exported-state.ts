import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { EventLog } from "@destiny/core/replica/state/events/event-log";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { causesForBridge } from "@destiny/node/genesis/older-data";
import { refuseAfterOverflow } from "@destiny/runtime/execution/stack-check";
import { type ReadFileOptions, readExportFile } from "../export/export-file.ts";
import type { ExportFacts } from "../export/export-reader.ts";
import { provesApproval } from "../export/header-check.ts";
import { type CodeChoice, loadAuditedServices } from "./audited-service.ts";
import { openEpoch } from "./epoch-replay.ts";
import { refuseOlderState } from "./needs-bridge.ts";
import { Replay } from "./replay.ts";
import type { ReplayedEpoch } from "./replay-observer.ts";
import { ScratchNodes } from "./scratch-nodes.ts";

interface ExportedStateOptions extends Pick<ReadFileOptions, "cluster" | "signal" | "onProgress"> {
  readonly code: CodeChoice;
  readonly log: (line: string) => void;
}

/**
 * Verifies an export, and lets `use` read its state with the code of its epoch.
 * @throws ExportError if the file is refused, ConfigurationError if that code is missing or not allowed, and
 * OlderDataError if the code or the state needs the bridge
 */
export async function withExportedState<Result>(
  path: string,
  { code, log, ...reading }: ExportedStateOptions,
  use: (epoch: ReplayedEpoch, facts: ExportFacts, events: EventLog) => Promise<Result>,
): Promise<Result> {
  await using nodes = new ScratchNodes();
  const facts = await readExportFile(path, { ...reading, sink: (record) => nodes.add(record) });
  const { slot } = facts;
  const start = { slot, rootId: nodes.end - 1, opensEpoch: slot === facts.genesis.start?.slot };
  refuseOlderState(facts.genesis, nodes, start.rootId);
  const genesis = readableEpochOf(facts.genesis);
  const allowCode = code.allowCode?.filter((word) => word !== "approved" || provesApproval(facts, genesis));
  const services = loadAuditedServices({
    program: code.program,
    allowCode,
    from: path,
    // Reading an entry may convert it.
    showsEntries: true,
    log,
  });
  await services.prepare?.(genesis);
  const { options, epoch } = openEpoch(services, genesis, slot);
  const replay = new Replay({ ...options, isPartitioned: () => false }, nodes, start);
  const result = await use(epoch, facts, replay.state.events);
  refuseAfterOverflow();
  return result;
}

/** Reading executes no slot, so the state of an older epoch is read with the parameters of the oldest level here. */
function readableEpochOf(epoch: Genesis): Genesis {
  if (causesForBridge({ epoch }).length === 0) return epoch;
  const { storageLevel: _, ...parameters } = epoch.parameters;
  return { ...epoch, parameters: { ...parameters, featureLevel: OLDEST_FEATURE_LEVEL, treeFrom: 0 } };
}
