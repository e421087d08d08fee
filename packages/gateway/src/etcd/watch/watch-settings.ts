import { AddressQuotas } from "../../http/address-quotas.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { QuorumProbe } from "../quorum-probe.ts";
import type { OpenStreams } from "./open-streams.ts";
import { WatchFeeds } from "./watch-feeds.ts";
import { WatchMemory } from "./watch-memory.ts";
import type { WatchSettings } from "./watch-stream.ts";

/** Creates what the streams of watches of one gateway share. */
export function createWatchSettings(
  store: EtcdStore,
  streams: OpenStreams,
  unexpected: (error: unknown) => void,
): WatchSettings {
  return {
    store,
    feeds: new WatchFeeds(store),
    quorum: new QuorumProbe(store),
    places: new AddressQuotas(GRPC_LIMITS.watchesMax),
    memory: new WatchMemory(GRPC_LIMITS.unreadBytesMax),
    streams,
    unexpected,
  };
}
