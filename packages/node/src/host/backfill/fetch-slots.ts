import type { OpenSocket } from "@destiny/client/links/open-socket";
import { fingerprintOf } from "@destiny/client/links/open-tls";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Ed25519Key } from "@destiny/crypto/signatures/ed25519";
import { runningMillis } from "@destiny/system/time/running-time";
import { faultsOfGenesis } from "../../genesis/check-genesis.ts";
import { clusterOf, type Genesis, type GenesisReplica } from "../../genesis/genesis.ts";
import type { Hole } from "../../store/audit/audit-log.ts";
import { dialClientPort } from "../../transport/clients/dial-port.ts";
import { BACKFILL_PROTOCOL } from "../../transport/clients/options.ts";
import { ByteQueue } from "../export/byte-queue.ts";
import { encodeRequest } from "../export/export-protocol.ts";
import {
  BACKFILL_BYTES_PER_MILLI,
  commonLength,
  type ListedSlot,
  readBytes,
  readSlotList,
} from "./slot-list.ts";

/**
 * How long the lists of all members may take, and how far one member's records may fall behind the least
 * rate.
 */
const TIMEOUTS = { listMillis: 3_000, recordsMillis: 10_000 };

export interface FetchSlotsOptions {
  /** The epoch that has ended. Its members are asked. */
  readonly ended: Genesis;
  readonly hole: Hole;
  readonly hostKey: Ed25519Key;
  readonly signal: AbortSignal;
  readonly openSocket?: OpenSocket | undefined;
  /** Called when the lists are compared. From then on one correct member suffices. */
  readonly onAgreed?: (() => void) | undefined;
  /** Replaces the default timeouts. Only tests set this. */
  readonly timeouts?: typeof TIMEOUTS | undefined;
}

/** The records of the slots from `first` to the end of the hole. */
export interface FetchedSlots {
  readonly first: number;
  readonly records: Uint8Array;
}

/** A member that has sent its list, and whose records follow in `queue`. */
interface Source {
  readonly slots: readonly ListedSlot[];
  readonly queue: ByteQueue;
  readonly close: () => void;
}

/**
 * Fetches as many of a hole's last slots as f + 1 members of the ended epoch list alike. Resolves with null
 * if there are none, or if no member sends their records. Never rejects because of a member.
 */
export async function fetchSlots(options: FetchSlotsOptions): Promise<FetchedSlots | null> {
  const { ended, hole, onAgreed, timeouts = TIMEOUTS } = options;
  const done = new AbortController();
  try {
    const sources = await collectLists({
      ...options,
      signal: AbortSignal.any([options.signal, done.signal]),
    });
    const agreed = longestAgreedList(sources, faultsOfGenesis(ended).oneCorrect);
    const wanted = agreed.filter(({ slot }) => slot > hole.after);
    onAgreed?.();
    const oldest = wanted.at(-1);
    if (oldest === undefined || wanted[0]?.slot !== hole.last) return null;
    const first = wanted.length < agreed.length ? hole.after + 1 : oldest.slot;
    for (const source of sources.filter(({ slots }) => commonLength(wanted, slots) === wanted.length)) {
      const records = await readRecords(source, wanted, timeouts.recordsMillis).catch(() => null);
      if (records !== null) return { first, records };
    }
    return null;
  } finally {
    done.abort();
  }
}

/**
 * Asks all other members. Resolves when f + 1 have sent the same list, when all have answered or failed, or
 * when the time is up.
 */
function collectLists(options: FetchSlotsOptions): Promise<Source[]> {
  const { ended, hostKey, timeouts = TIMEOUTS } = options;
  const own = toHex(hostKey.publicKey);
  const others = ended.replicas.filter((each) => each.hostKey !== own);
  const sources: Source[] = [];
  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(late);
      resolve([...sources]);
    };
    const late = setTimeout(finish, timeouts.listMillis);
    const add = (source: Source): void => {
      sources.push(source);
      const { length } = source.slots;
      const alike = sources.filter(
        ({ slots }) => slots.length === length && commonLength(slots, source.slots) === length,
      );
      if (length > 0 && alike.length >= faultsOfGenesis(ended).oneCorrect) finish();
    };
    void Promise.allSettled(others.map((member) => askMember(member, options).then(add))).then(finish);
  });
}

async function askMember(
  { client, certificate }: GenesisReplica,
  options: FetchSlotsOptions,
): Promise<Source> {
  const { ended, hole, hostKey, openSocket } = options;
  // Each connection gets its own signal, because Node warns when one signal has more than ten listeners.
  const signal = AbortSignal.any([options.signal]);
  const socket = await dialClientPort(client, BACKFILL_PROTOCOL, { signal, openSocket });
  const close = (): void => void socket.destroy();
  signal.addEventListener("abort", close);
  socket.once("close", () => signal.removeEventListener("abort", close));
  if (
    signal.aborted ||
    fingerprintOf(socket) !== certificate.fingerprint ||
    socket.alpnProtocol !== BACKFILL_PROTOCOL
  ) {
    close();
    throw new Error("the machine is not this member, or cannot send slots");
  }
  socket.write(encodeRequest(socket, clusterOf(ended), hostKey, hole.last));
  const queue = new ByteQueue(socket);
  return { slots: await readSlotList(queue), queue, close };
}

/** The longest beginning that `count` lists have in common. */
function longestAgreedList(sources: readonly Source[], count: number): readonly ListedSlot[] {
  let longest: readonly ListedSlot[] = [];
  for (const { slots } of sources) {
    const lengths = sources.map((other) => commonLength(slots, other.slots)).sort((a, b) => b - a);
    const length = lengths[count - 1] ?? 0;
    if (length > longest.length) longest = slots.slice(0, length);
  }
  return longest;
}

/**
 * Reads the records of the listed slots, and returns them oldest first. Null if one does not have its digest.
 */
async function readRecords(
  { queue, close }: Source,
  slots: readonly ListedSlot[],
  graceMillis: number,
): Promise<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  let deadline = runningMillis() + graceMillis;
  for (const { length, digest } of slots) {
    deadline += length / BACKFILL_BYTES_PER_MILLI;
    const late = setTimeout(close, Math.max(0, deadline - runningMillis()));
    const records = await readBytes(queue, length).finally(() => clearTimeout(late));
    if (digestOf(records) !== digest) return null;
    parts.push(records);
  }
  return Buffer.concat(parts.reverse());
}
