import { once } from "node:events";
import { setImmediate, setTimeout } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import type { BackgroundQuota } from "@destiny/core/link/background-quota";
import { toHex } from "@destiny/core/wire/hex";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import type { HostLog } from "@destiny/system/host-log";
import { Countdown, runningMillis } from "@destiny/system/time/running-time";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { epochOf } from "../../genesis/epoch.ts";
import { clusterOf } from "../../genesis/genesis.ts";
import { trustedReadersOf } from "../../genesis/history-readers.ts";
import type { Store } from "../../store/store.ts";
import { Answer, openRequest, REQUEST_BYTES } from "./export-protocol.ts";
import { anchorIn, chainOf, treeIn } from "./stored-state.ts";
import { digestOfTree, exportChunks, type StoredTree } from "./tree-frames.ts";

/** Exports that one replica serves at once. Each keeps one state on the disk. */
export const EXPORTS_MAX = 2;
/** How long a replica waits for a stable checkpoint, and for a reader to take more bytes. */
const TIMEOUT_MILLIS = 60_000;
const REQUEST_TIMEOUT_MILLIS = 5_000;
const POLL_MILLIS = 20;

/** The parts of a member that its export server uses during one epoch. */
export interface ExportServerOptions {
  readonly configuration: Pick<ReplicaConfiguration, "directory" | "genesis" | "epochs">;
  readonly store: Pick<Store, "range" | "page" | "nodes" | "loadCheckpoint" | "pin">;
  readonly log: HostLog;
  readonly quota: BackgroundQuota;
}

/** A stable checkpoint that stays on the disk until it is released. */
interface PinnedCheckpoint {
  readonly anchor: Anchor;
  readonly tree: StoredTree;
  readonly release: () => void;
}

/**
 * Sends the state of a stable checkpoint to administrators and auditors, one chunk in each turn of the event
 * loop and as fast as they read, within the quota of background traffic.
 */
export class ExportServer {
  readonly #options: ExportServerOptions;
  readonly #sockets = new Set<TLSSocket>();
  #exportCount = 0;
  #isClosed = false;

  constructor(options: ExportServerOptions) {
    this.#options = options;
  }

  /**
   * Takes a connection that has chosen the export protocol. Calls `admitted` once such a reader is known
   * to be at the other end.
   */
  accept(socket: TLSSocket, admitted: () => void): void {
    socket.on("error", () => undefined); // "close" follows.
    if (this.#isClosed) return void socket.destroy();
    this.#sockets.add(socket);
    const gone = new AbortController();
    socket.once("close", () => {
      this.#sockets.delete(socket);
      gone.abort();
    });
    this.#serve(socket, admitted, gone.signal)
      .catch((error: Error) => {
        if (!socket.destroyed) this.#options.log("warn", "an export failed", { reason: error.message });
      })
      .finally(() => socket.destroy());
  }

  /** Ends all exports. The store is not read afterwards. */
  close(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  async #serve(socket: TLSSocket, admitted: () => void, signal: AbortSignal): Promise<void> {
    const { configuration, log } = this.#options;
    const { genesis } = configuration;
    const request = await withSocketTimeout(REQUEST_TIMEOUT_MILLIS, socket, readRequest(socket, signal));
    const slot = openRequest(request, socket, {
      cluster: clusterOf(genesis),
      keys: trustedReadersOf(genesis),
    });
    if (slot === null) return refuse(socket, Answer.NotAdministrator, signal);
    if (this.#exportCount >= EXPORTS_MAX) return refuse(socket, Answer.Busy, signal);
    admitted();
    this.#exportCount += 1;
    try {
      const held = await this.#pinStableCheckpoint(slot - epochOf(genesis).slotsBefore, socket);
      if (typeof held === "number") return await refuse(socket, held, signal);
      const key = toHex(request.subarray(0, 32));
      const role = genesis.history?.auditors.includes(key) ? "auditor" : "administrator";
      log("info", "exporting the state", { [role]: key, to: socket.remoteAddress ?? "" });
      await this.#send(held, socket, signal).finally(held.release);
    } finally {
      this.#exportCount -= 1;
    }
  }

  /** Waits for a stable checkpoint at or after a slot of this epoch. */
  async #pinStableCheckpoint(seq: number, socket: TLSSocket): Promise<PinnedCheckpoint | Answer> {
    const { store } = this.#options;
    const end = runningMillis() + TIMEOUT_MILLIS;
    const isWanted = (): boolean => !socket.destroyed && runningMillis() < end;
    for (; isWanted(); await setTimeout(POLL_MILLIS)) {
      const anchor = anchorIn(store);
      if (anchor === null || anchor.seq < seq) continue;
      // Pin the checkpoint before waiting for it: under load a checkpoint becomes stable before it is saved,
      // and is replaced soon after.
      const release = store.pin(anchor.seq);
      const tree = await this.#whenSaved(anchor.seq, isWanted).catch((error: unknown) => {
        release();
        throw error;
      });
      if (tree !== null) return { anchor, tree, release };
      release();
    }
    return Answer.NoCheckpoint;
  }

  /**
   * Waits until the checkpoint of this slot is saved, and returns its tree. Null if the store has skipped
   * that checkpoint, or the export is no longer wanted.
   */
  async #whenSaved(seq: number, isWanted: () => boolean): Promise<StoredTree | null> {
    const { store } = this.#options;
    for (; isWanted(); await setTimeout(POLL_MILLIS))
      if ((store.loadCheckpoint()?.seq ?? 0) >= seq) return treeIn(store, seq);
    return null;
  }

  async #send({ anchor, tree }: PinnedCheckpoint, socket: TLSSocket, signal: AbortSignal): Promise<void> {
    const { configuration, quota } = this.#options;
    const { slotsBefore } = epochOf(configuration.genesis);
    const state = { slot: slotsBefore + anchor.seq, state: digestOfTree(tree), anchor, word: null };
    socket.write(Uint8Array.of(Answer.Granted));
    for (const chunk of exportChunks({ ...chainOf(configuration), ...state }, tree)) {
      if (!socket.write(chunk))
        await withSocketTimeout(TIMEOUT_MILLIS, socket, once(socket, "drain", { signal }));
      quota.onBackgroundSent(socket, chunk.length);
      await setImmediate();
      while (!socket.destroyed && !quota.allows(socket)) await setTimeout(POLL_MILLIS);
      if (socket.destroyed) return;
    }
    await withSocketTimeout(TIMEOUT_MILLIS, socket, once(socket.end(), "close", { signal }));
  }
}

/** Reads the request. Later input is discarded, so that the end of the connection is noticed. */
export async function readRequest(socket: TLSSocket, signal: AbortSignal): Promise<Uint8Array> {
  let request: Buffer | null = socket.read(REQUEST_BYTES);
  while (request === null) {
    await once(socket, "readable", { signal });
    request = socket.read(REQUEST_BYTES);
  }
  socket.resume();
  // A stream that has ended may return fewer bytes. They are padded with zeroes, so the signature check
  // fails.
  return Buffer.concat([request], REQUEST_BYTES);
}

async function refuse(socket: TLSSocket, answer: Answer, signal: AbortSignal): Promise<void> {
  if (socket.destroyed) return;
  await withSocketTimeout(
    REQUEST_TIMEOUT_MILLIS,
    socket,
    once(socket.end(Uint8Array.of(answer)), "close", { signal }),
  );
}

/** Destroys the socket if the work takes longer. The work must end when the socket closes. */
export async function withSocketTimeout<T>(millis: number, socket: TLSSocket, work: Promise<T>): Promise<T> {
  const deadline = new Countdown(millis, () => socket.destroy());
  try {
    return await work;
  } finally {
    deadline.stop();
  }
}
