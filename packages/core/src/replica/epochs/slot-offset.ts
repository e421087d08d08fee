import type { SequenceNumber } from "../../kernel/ids.ts";
import type { BatchObserver } from "../../ordering/orderer.ts";
import type { HistoryObserver } from "../base/history-observer.ts";
import { fromGenesis } from "../base/order-position.ts";
import type { EpochState } from "../state/members/epoch-state.ts";

/**
 * Wraps an observer so that it gets slots counted from the genesis, although the ordering counts from the
 * epoch's start.
 */
export function observerInEpoch(
  observer: BatchObserver | undefined,
  epoch: EpochState,
): BatchObserver | undefined {
  if (observer === undefined || epoch.slotsBefore === 0) return observer;
  return {
    onStage: (stage, instance, slot) => observer.onStage(stage, instance, slot),
    onExecuted: (instance, slot, delivery) =>
      observer.onExecuted(instance, slot, fromGenesis(delivery, epoch)),
    onProven: (seq, entry) => observer.onProven(seq, entry),
  };
}

/**
 * An observer that takes the slots of an epoch, and passes them on counted from the genesis. Slots after the
 * epoch's end are left out, because the next epoch uses their numbers.
 */
export function historyInEpoch(
  history: HistoryObserver | undefined,
  epoch: EpochState,
): HistoryObserver | undefined {
  if (history === undefined) return undefined;
  const capped = (seq: SequenceNumber): SequenceNumber =>
    Math.min(seq + epoch.slotsBefore, epoch.finalSlot ?? Number.POSITIVE_INFINITY);
  const counts = (seq: SequenceNumber): boolean => capped(seq) === seq + epoch.slotsBefore;
  return {
    onStart: (isPartitioned) => history.onStart(isPartitioned),
    onExecuted: (delivery, root) => history.onExecuted(fromGenesis(delivery, epoch), root),
    onAssigned: (seq, request) => history.onAssigned(capped(seq), request),
    onCheckpoint: (seq, part) => {
      if (counts(seq)) history.onCheckpoint(capped(seq), part);
    },
    onRoot: (seq, root) => {
      if (counts(seq)) history.onRoot(capped(seq), root);
    },
    onFinished: (seq) => history.onFinished(capped(seq)),
    onInstalled: (seq) => history.onInstalled(capped(seq)),
  };
}
