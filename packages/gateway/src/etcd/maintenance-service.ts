import type { StateSize } from "@destiny/core/service/interface/invocation";
import { ofType } from "../store/ask-store.ts";
import { etcdError } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { GRPC_LIMITS } from "./limits.ts";

/**
 * The release of etcd that the gateway follows. Clients choose features by it: Go's client can refuse old
 * versions, and Kubernetes relies on an answer to each request for a watch's progress.
 */
export const ETCD_VERSION = "3.7.5";
/** What etcd reports as the version of its cluster and of its storage. */
export const ETCD_MINOR_VERSION: string = ETCD_VERSION.replace(/\d+$/, "0");

const AlarmAction = { Get: 0, Deactivate: 2 } as const;
const AlarmType = { Any: 0, NoSpace: 1 } as const;
/** A small quota raises no alarm while this part of it is free. */
const AMPLE_RATIO = 0.1;

/**
 * The methods `Status` and `Alarm` of etcd's service `Maintenance`. The alarm follows from the sizes, so it
 * is equal at all gateways.
 */
export class MaintenanceService {
  readonly #store: EtcdStore;

  constructor(store: EtcdStore) {
    this.#store = store;
  }

  async status(): Promise<object> {
    const { id } = this.#store;
    const { revision, size } = await this.#measure();
    return {
      header: this.#store.header(revision),
      version: ETCD_VERSION,
      storageVersion: ETCD_MINOR_VERSION,
      downgradeInfo: { enabled: false },
      leader: id,
      raftIndex: revision,
      raftAppliedIndex: revision,
      raftTerm: 1,
      // Tools divide by this size, so it is never 0.
      dbSize: Math.max(1, size.storedBytes),
      dbSizeInUse: size.countedBytes,
      dbSizeQuota: size.quotaBytes,
      errors: isFull(size) ? [`memberID:${id} alarm:NOSPACE `] : [],
    };
  }

  async alarm({ action, alarm }: { readonly action: number; readonly alarm: number }): Promise<object> {
    if (action !== AlarmAction.Get && action !== AlarmAction.Deactivate)
      throw etcdError(
        "not capable",
        "only a lack of space raises an alarm: limit the state with destiny quota",
      );
    const { revision, size } = await this.#measure();
    const isRaised = isFull(size) && (alarm === AlarmType.Any || alarm === AlarmType.NoSpace);
    if (isRaised && action === AlarmAction.Deactivate)
      throw etcdError("no space", "the alarm ends once there is room: delete data, or see destiny quota");
    const alarms = isRaised ? [{ memberId: this.#store.id, alarm: AlarmType.NoSpace }] : [];
    return { header: this.#store.header(revision), alarms };
  }

  /** The store's size, and whether the alarm is raised. Rejects if the cluster does not answer within `millis`. */
  async inspect(millis: number): Promise<{ revision: number; size: StateSize; hasAlarm: boolean }> {
    const { revision, size } = await this.#measure(this.#store.timing.runningMillis() + millis);
    return { revision, size, hasAlarm: isFull(size) };
  }

  async #measure(deadline?: number): Promise<{ revision: number; size: StateSize }> {
    const { revision, answer } = await this.#store.execute({ type: "size" }, deadline);
    return { revision, size: ofType(answer, "size").size };
  }
}

/** The state stays below its limits, so it counts as full when the largest request no longer fits. */
function isFull({ countedBytes, quotaBytes, diskRoomBytes }: StateSize): boolean {
  const { messageBytesMax } = GRPC_LIMITS;
  if (diskRoomBytes !== null && diskRoomBytes < messageBytesMax) return true;
  return (
    quotaBytes !== null && quotaBytes - countedBytes < Math.min(messageBytesMax, AMPLE_RATIO * quotaBytes)
  );
}
