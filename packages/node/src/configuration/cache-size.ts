// The size of the state's cache, for a replica whose settings name none.
import { totalmem } from "node:os";
import { HOT_BYTES_MAX } from "@destiny/core/state-tree/hot-nodes";
import { isLoopback } from "@destiny/system/network/loopback";
import { cgroupLimitBytes } from "./cgroup-limit.ts";

const MEBIBYTE = 1_048_576;
/** A replica with at most this much memory has the smallest cache. */
const SMALL_MACHINE_BYTES = 2_048 * MEBIBYTE;
/** The cache's fraction of further memory. The system needs the rest to cache the state's file. */
const CACHE_FRACTION = 1 / 4;
/** Branches are objects in V8's heap, and can fill most of the cache in a very large state. */
const HEAP_FRACTION_MAX = 1 / 3;

export interface Memory {
  /** Of the machine, or of the container, systemd unit or slice if that has less. */
  readonly bytes: number;
  readonly heapBytesMax: number;
}

export function memoryOfProcess(): Memory {
  return {
    bytes: Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY, cgroupLimitBytes()),
    heapBytesMax: process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit,
  };
}

/** How many of the members' hosts are this member's host. */
export function membersOnHost(ownHost: string, hosts: readonly string[]): number {
  return hosts.filter((host) => host === ownHost || isLoopback(host)).length;
}

/** `hosts` are those of all members, this one included. Members on one host share its memory equally. */
export function defaultCacheBytes(memory: Memory, ownHost: string, hosts: readonly string[]): number {
  const spare = memory.bytes / membersOnHost(ownHost, hosts) - SMALL_MACHINE_BYTES;
  const bytes = Math.min(CACHE_FRACTION * spare, HEAP_FRACTION_MAX * memory.heapBytesMax);
  return Math.max(HOT_BYTES_MAX, Math.floor(bytes / MEBIBYTE) * MEBIBYTE);
}
