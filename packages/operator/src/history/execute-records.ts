import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { Check } from "@destiny/core/wire/check";
import { addRequestChecks, assignCheck } from "@destiny/core/wire/clients/client-checks";
import { requestsOf } from "@destiny/core/wire/peers/batch";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { HistoryRecord } from "@destiny/node/host/history/records";
import type { EpochKeys } from "./epoch-keys.ts";
import type { EpochReplay } from "./epoch-replay.ts";
import { type FilePlace, FindingError } from "./finding.ts";
import type { HistoryEpochs } from "./history-epochs.ts";

interface ReplayParts {
  readonly epochs: HistoryEpochs;
  readonly keys: EpochKeys;
  readonly replay: EpochReplay;
}

/**
 * Checks the clients' signatures in the executable records of a certified page, and executes those after the replay's
 * start. `through` is the last slot that they complete, and `places` has the place of each record.
 * @throws FindingError at a difference, and ConfigurationError if the code of an epoch is missing or not allowed
 */
export async function executeRecords(
  { epochs, keys, replay }: ReplayParts,
  records: readonly HistoryRecord[],
  through: SequenceNumber,
  places: readonly FilePlace[] = [],
): Promise<void> {
  const due = [...records.entries()].filter(([, { seq }]) => seq > replay.after);
  const checks = new Map<number, Check[]>();
  for (const [, record] of due) {
    const epoch = epochs.epochOf(record.seq);
    checks.set(epoch, addSignatureChecks(record, checks.get(epoch) ?? []));
  }
  for (const [epoch, ofEpoch] of checks) applyVerdicts(ofEpoch, await keys.verify(epoch, ofEpoch));
  await replay.prepare(through);
  for (const [index, record] of due) {
    await replay.prepareFor(record);
    const difference = replay.apply(record);
    if (difference === null) continue;
    throw new FindingError(difference.file === undefined ? { ...difference, ...places[index] } : difference);
  }
  const difference = replay.finish(through);
  if (difference !== null) throw new FindingError(difference);
  await replay.observer?.onPage?.();
}

function addSignatureChecks(record: HistoryRecord, checks: Check[]): Check[] {
  if (record.type === "assignment") checks.push(assignCheck(record.request));
  if (record.type !== "entry") return checks;
  for (const request of requestsOf(record.value, digestOf)) addRequestChecks(request, checks);
  return checks;
}
