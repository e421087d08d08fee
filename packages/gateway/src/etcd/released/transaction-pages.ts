import type { EtcdRange } from "@destiny/core/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/key-value/etcd/results";
import type { EtcdStore } from "../etcd-store.ts";

/** Feature level 4 reads each page of a range by a transaction, which fails once its revision is compacted. */
export function transactionPages(store: EtcdStore): (step: EtcdRange) => Promise<KeysResult> {
  return (step) => store.runAlone(step);
}
