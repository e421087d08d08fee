import { once } from "node:events";
import { setImmediate, setTimeout } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import type { BackgroundQuota } from "@destiny/core/link/background-quota";
import { toDigest } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { PUBLIC_KEY_BYTES } from "@destiny/crypto/signatures/ed25519";
import { runningMillis } from "@destiny/system/time/running-time";
import { clusterOf, type Genesis } from "../../genesis/genesis.ts";
import type { AuditLog, SlotExtent } from "../../store/audit/audit-log.ts";
import { openRequest } from "../export/export-protocol.ts";
import { readRequest, withSocketTimeout } from "../export/export-server.ts";
import {
  BACKFILL_BYTES_MAX,
  BACKFILL_BYTES_PER_MILLI,
  BACKFILL_SLOTS_MAX,
  encodeSlotList,
  type ListedSlot,
} from "./slot-list.ts";

const REQUEST_TIMEOUT_MILLIS = 5_000;
const ANSWER_TIMEOUT_MILLIS = 60_000 + BACKFILL_BYTES_MAX / BACKFILL_BYTES_PER_MILLI;
const POLL_MILLIS = 20;
/** How long a request waits for this machine to learn of the epoch that makes the sender a member. */
const MEMBER_WAIT_MILLIS = 1_000;
/** The time after the end of an answer in which the same member gets no other answer. */
const PAUSE_MILLIS = 5_000;
/** The number of slots, and of bytes, that are hashed in one turn of the event loop. */
const TURN = { slots: 256, bytes: 1_048_576 } as const;

type Log = Pick<AuditLog, "extentsBackFrom" | "read">;

export interface BackfillServerOptions {
  /** The newest epoch that the machine knows. Only its members are answered. */
  readonly epoch: () => Genesis;
  readonly log: () => Log | null | undefined;
  /** The quota of background traffic on the links of the running epoch. */
  readonly quota: () => BackgroundQuota | undefined;
}

/** Sends the last slots of an ended epoch to a member of the next epoch that has not executed them. */
export class BackfillServer {
  readonly #options: BackfillServerOptions;
  /** For each host key that has asked, the time from which the key is answered again. */
  readonly #nextAnswerAt = new Map<string, number>();

  constructor(options: BackfillServerOptions) {
    this.#options = options;
  }

  accept(socket: TLSSocket, admitted: () => void): void {
    const gone = new AbortController();
    socket.once("close", () => gone.abort());
    // An error means that the connection has ended, which is how a member declines the records.
    this.#serve(socket, admitted, gone.signal)
      .catch(() => undefined)
      .finally(() => socket.destroy());
  }

  async #serve(socket: TLSSocket, admitted: () => void, signal: AbortSignal): Promise<void> {
    const request = await withSocketTimeout(REQUEST_TIMEOUT_MILLIS, socket, readRequest(socket, signal));
    const last = await this.#slotAskedByMember(request, socket, signal);
    const key = toDigest(request.subarray(0, PUBLIC_KEY_BYTES));
    const log = this.#options.log();
    if (last === null || !log || runningMillis() < (this.#nextAnswerAt.get(key) ?? 0)) return;
    admitted();
    this.#nextAnswerAt.set(key, Number.POSITIVE_INFINITY);
    try {
      await withSocketTimeout(
        ANSWER_TIMEOUT_MILLIS,
        socket,
        send({ log, last, quota: this.#options.quota }, socket, signal),
      );
    } finally {
      this.#nextAnswerAt.set(key, runningMillis() + PAUSE_MILLIS);
    }
  }

  async #slotAskedByMember(
    request: Uint8Array,
    socket: TLSSocket,
    signal: AbortSignal,
  ): Promise<number | null> {
    const end = runningMillis() + MEMBER_WAIT_MILLIS;
    let tried: Genesis | undefined;
    for (; runningMillis() < end; await setTimeout(POLL_MILLIS, undefined, { signal })) {
      const epoch = this.#options.epoch();
      if (epoch === tried) continue;
      tried = epoch;
      const keys = epoch.replicas.map(({ hostKey }) => hostKey);
      const slot = openRequest(request, socket, { cluster: clusterOf(epoch), keys });
      if (slot !== null && slot <= (epoch.start?.slot ?? 0)) return slot;
    }
    return null;
  }
}

/** The last slots of the log, newest first. */
async function listSlots(log: Log, last: number, signal: AbortSignal): Promise<(ListedSlot & SlotExtent)[]> {
  const listed: (ListedSlot & SlotExtent)[] = [];
  let bytes = 0;
  let yieldedAt = 0;
  for (const extent of log.extentsBackFrom(last)) {
    bytes += extent.length;
    if (bytes > BACKFILL_BYTES_MAX || listed.length >= BACKFILL_SLOTS_MAX) break;
    const records = recordsOf(log, extent);
    if (records.length === 0) break;
    listed.push({ ...extent, digest: digestOf(records) });
    if (listed.length % TURN.slots > 0 && bytes - yieldedAt < TURN.bytes) continue;
    yieldedAt = bytes;
    await setImmediate(undefined, { signal });
  }
  return listed;
}

async function send(
  { log, last, quota }: { log: Log; last: number } & Pick<BackfillServerOptions, "quota">,
  socket: TLSSocket,
  signal: AbortSignal,
): Promise<void> {
  const listed = await listSlots(log, last, signal);
  socket.write(encodeSlotList(listed));
  for (const extent of listed) {
    while (quota()?.allows(socket) === false) await setTimeout(POLL_MILLIS, undefined, { signal });
    quota()?.onBackgroundSent(socket, extent.length);
    if (!socket.write(recordsOf(log, extent))) await once(socket, "drain", { signal });
  }
  await once(socket.end(), "close", { signal });
}

/** The records of a slot; empty if the disk no longer has them. */
function recordsOf(log: Log, { path, start, length }: SlotExtent): Uint8Array {
  const records = new Uint8Array(length);
  return log.read(path, start, records) ? records : new Uint8Array(0);
}
