import { join } from "node:path";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { groupsFrom, RecordKind, readValue, type StoredRecord } from "@destiny/core/log/log-format";
import { SEGMENT_BYTES } from "@destiny/core/log/write-ahead-log";
import { MessageKind, type SlotContent } from "@destiny/core/wire/peers/messages";
import { Reader } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { DiskHealth } from "@destiny/node/store/file/disk-health";
import { logPath } from "@destiny/node/store/file/layout";
import { LogFiles } from "@destiny/node/store/log/log-files";
import { decodeFrame } from "@destiny/protocols/frames";
import { IN_PLACE } from "@destiny/system/threads/job-threads";
import { expect } from "vitest";
import type { TestCluster } from "./test-cluster.ts";

/** The folder of a replica's store. */
export function storeOf(cluster: TestCluster, id: ReplicaId): string {
  return join(cluster.local.replicaDirectory(id), "data");
}

function* groupsOf(cluster: TestCluster, id: ReplicaId) {
  const health = new DiskHealth(() => undefined);
  health.close();
  const device = new LogFiles({
    folder: logPath(storeOf(cluster, id)),
    segmentBytes: SEGMENT_BYTES,
    health,
    threads: IN_PLACE,
  });
  const salt = new Reader(device.read(0, 0, 6)).u48();
  for (const segment of device.segments())
    for (const group of groupsFrom({ device, salt }, { segment, offset: 0 })) yield { device, ...group };
}

/** The offset in its newest segment at which a replica's log ends. */
export function endOfLog(cluster: TestCluster, id: ReplicaId): number {
  return [...groupsOf(cluster, id)].at(-1)?.end ?? 0;
}

/** Every record that a stopped replica has written, also replaced and retired ones. Its history must be whole. */
function* recordsOf(cluster: TestCluster, id: ReplicaId): Generator<StoredRecord> {
  for (const { device, entries } of groupsOf(cluster, id))
    for (const entry of entries) yield { key: entry, value: readValue(device, entry) };
}

/** The slot and the message's digest in an entry of a counter; null for a continuing certificate, which may share its value. */
function certifiedIn(value: Uint8Array): { readonly slot: string; readonly message: string } | null {
  const input = new Reader(value.subarray(16));
  const instance = input.u16();
  input.u8();
  const isContinuing = input.flag();
  const view = input.u48();
  const seq = input.u48();
  const message = Buffer.from(value.subarray(-32)).toString("hex");
  return isContinuing ? null : { slot: `${instance} [${view}|${seq}]`, message };
}

/**
 * Reads the logs of a stopped cluster of the protocol `destiny`. No counter has two messages at one value. Every Commit
 * has its counter values in the logs of a majority, so none of the shares in it was released and then forgotten.
 */
export function expectSoundCounters(cluster: TestCluster): void {
  const signers = new Map<string, Set<ReplicaId>>();
  const messages = new Map<string, Set<string>>();
  const committed = new Set<string>();
  for (let id = 0; id < cluster.n; id += 1) {
    for (const { key, value } of recordsOf(cluster, id)) {
      if (key.kind === MessageKind.Commit) {
        const { view, seq } = decodeFrame(value, digestOf).message as unknown as SlotContent;
        committed.add(`${key.instance} [${view}|${seq}]`);
      }
      const entry = key.kind === RecordKind.Counter ? certifiedIn(value) : null;
      if (entry === null) continue;
      const own = `replica ${id}, instance ${entry.slot}`;
      signers.set(entry.slot, (signers.get(entry.slot) ?? new Set<ReplicaId>()).add(id));
      messages.set(own, (messages.get(own) ?? new Set<string>()).add(entry.message));
    }
  }
  expect(committed.size).toBeGreaterThan(10);
  expect([...messages].filter(([, { size }]) => size > 1)).toEqual([]);
  expect([...committed].filter((slot) => 2 * (signers.get(slot)?.size ?? 0) <= cluster.n)).toEqual([]);
}
