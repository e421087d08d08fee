import type { Rules } from "../kernel/rules.ts";
import type { Service } from "../service/interface/service.ts";
import type { CommandSteps, KeptHistory, ServiceTraits } from "../service/interface/service-traits.ts";
import { RESERVED } from "../service/storage/entries.ts";
import { PagedMap } from "../service/storage/paged-map.ts";
import { LIMITS } from "../wire/limits.ts";
import { unlessMalformed } from "../wire/reader.ts";
import { isUtf8 } from "../wire/utf8.ts";
import { pastChangesOf } from "./etcd/past-changes.ts";
import { decodeEtcdRequest, ETCD_TAG, etcdTypeOf } from "./etcd/requests.ts";
import { KeyValue } from "./key-value.ts";
import { DELETION_LIMITS, LEASE_LIMITS } from "./limits.ts";
import { namedKeys } from "./named-keys.ts";
import { DELETION_KEY, DELETION_STEP_TAG } from "./pending-deletion.ts";
import { storeRevisions } from "./read-revisions.ts";
import { decodeRequest, encodeRequest } from "./requests.ts";
import { StoreDraft } from "./store-draft.ts";

/** The traits in which the store differs from other services. */
export function storeTraits(service: Service, rules: Rules): Partial<ServiceTraits> {
  const deletion: CommandSteps = {
    command: Uint8Array.of(DELETION_STEP_TAG),
    roundWork: DELETION_LIMITS.roundWork,
    smallState: rules.bulkDeletions
      ? { bytesMax: DELETION_LIMITS.smallStateBytes, roundWork: DELETION_LIMITS.smallRoundWork }
      : undefined,
    unfinishedKey: DELETION_KEY,
  };
  const isImporting = (): boolean => service instanceof KeyValue && service.isImporting;
  return {
    clock: clockOf(rules),
    kindOf,
    readAhead: (requests) => {
      const { state } = service;
      if (state instanceof PagedMap) state.entries?.readAhead?.(() => namedKeys(requests, rules));
    },
    largeBytesMax: rules.largeValues ? LIMITS.largeBytesMax : undefined,
    suitsOldLibrary: rules.oldLibraryReads ? isUtf8 : undefined,
    // Each lease has one check. The store's own limit must be reached first, also beside checks that a
    // lower level has left.
    scheduledMax: rules.largeLeases ? 2 * LEASE_LIMITS.perClientMax : undefined,
    hasPureQueries: true,
    revisions: service.state instanceof PagedMap ? storeRevisions(service.state, rules) : undefined,
    hasBackgroundWork: true,
    steps: rules.workLimits ? deletion : undefined,
    isData: (key) => key[0] !== RESERVED,
    // A read emits an event when it makes the store keep revisions.
    countsLoneEvents: false,
    historyIn: (entries) => historyOf(new StoreDraft(entries, 0, { featureLevel: rules.level })),
    changesIn: (entries, context) =>
      isImporting()
        ? null
        : pastChangesOf(new StoreDraft(entries, 0, { ...context, featureLevel: rules.level })),
    earlyCommandOf: (scheduled, isRemoved) =>
      earlyCheckOf(scheduled, isRemoved ? "expireNow" : "expireIfForbidden"),
    isImporting,
  };
}

function historyOf(draft: StoreDraft): KeptHistory | null {
  const { history } = draft;
  return (
    history && {
      storedBytes: history.chunks.storedBytes,
      countedBytes: history.countedBytes,
      needsTrim: (retention) => history.needsTrim(retention),
      trim: (retention) => draft.trimHistory(retention),
    }
  );
}

function clockOf(rules: Rules): ServiceTraits["clock"] {
  if (rules.leaseTime) return "lease";
  return rules.elapsedTime ? "elapsed" : "agreed";
}

/** etcd's requests about leases share a tag, although a grant reads the time and a revocation does not. */
function kindOf(call: Uint8Array): number {
  if (call[0] !== ETCD_TAG) return call[0] ?? 0;
  const outer = etcdTypeOf(call) === "lease" ? unlessMalformed(() => decodeEtcdRequest(call)) : null;
  return outer?.type === "lease" ? kindOf(encodeRequest(outer.request)) : 256 + (call[1] ?? 0);
}

/**
 * The command that takes the place of a lease's scheduled check, when the lease's owner is removed or loses a
 * right to write. Null if the scheduled command stays.
 */
function earlyCheckOf(scheduled: Uint8Array, type: "expireNow" | "expireIfForbidden"): Uint8Array | null {
  const request = unlessMalformed(() => decodeRequest(scheduled));
  const isCheck = request?.type === "expire" || request?.type === "expireIfForbidden";
  return isCheck ? encodeRequest({ type, lease: request.lease }) : null;
}
