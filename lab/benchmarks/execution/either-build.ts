// What a replica wires differently in release 0.9.0, with which this build can be compared.
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { CheckpointWork } from "@destiny/core/replica/checkpoints/checkpoint-work";
import type { StateQuota } from "@destiny/core/replica/state/quota/state-quota";

const IS_OLDER = Number(NEWEST_FEATURE_LEVEL) === 9;

export const { noteModules }: typeof import("@destiny/runtime/placement/module-sources") = await import(
  `@destiny/runtime/${IS_OLDER ? "rule-sets/placement" : "placement/module-sources"}`
);

/** Counts an entry's units of work and the state's size towards the next checkpoint. */
export function noteWork(work: CheckpointWork, units: number, { sizes }: StateQuota): void {
  work.addUnits(IS_OLDER ? 2 * units : units);
  work.noteState(IS_OLDER ? (sizes as never) : sizes.serviceBytes);
}
