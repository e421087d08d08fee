import { setTimeout as sleep } from "node:timers/promises";
import type { CertifiedReader } from "@destiny/client/reads/certified-reader";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { encodePieceRequest, PIECE_BYTES } from "@destiny/node/host/history/version-source";
import { encodeVersion } from "@destiny/runtime/program/version-file/version-file";
import {
  type CarriedVersion,
  checkCarried,
  KEPT_FILE_BYTES_MAX,
  keptNameOf,
} from "@destiny/runtime/upgrades/approval/kept-versions";
import type { NamedCode } from "@destiny/runtime/upgrades/approval/prepared-versions";
import { Countdown } from "@destiny/system/time/running-time";

/** How long a replica may take for one piece, and for a whole file. */
const PIECE_MILLIS = 10_000;
const FILE_MILLIS = 120_000;
const RETRY_MILLIS = 250;
const TEMPORARY: readonly number[] = [ReadRefusal.Nothing, ReadRefusal.Busy, ReadRefusal.Unavailable];

/** Has links to the replicas, under a key that may read the history. */
export interface VersionReader extends Pick<CertifiedReader, "cluster"> {
  readonly links: Pick<CertifiedReader["links"], "start">;
}

export interface Asking {
  readonly reader: VersionReader;
  readonly name: string;
  readonly signal: AbortSignal;
  /** Whether a replica that is busy or cannot be reached is asked again. */
  readonly isPatient: () => boolean;
}

/**
 * Asks all replicas for an epoch's version file; null if they do not give it. One replica suffices if the epoch
 * names the file's digest. Otherwise f + 1 must give the same code.
 */
export async function fetchVersion(
  reader: VersionReader,
  epoch: NamedCode,
  signal: AbortSignal,
): Promise<CarriedVersion | null> {
  const name = keptNameOf(epoch);
  if (name === null) return null;
  const digests: string[] = [];
  return await fetchFirst({ reader, name, signal }, (text, id) => {
    const file = checkCarried(text, epoch, `the file of replica ${id}`);
    digests.push(file.digest);
    const isAgreed =
      digests.filter((each) => each === file.digest).length >= reader.cluster.faults.oneCorrect;
    if (!(isAgreed || file.digest === epoch.programDigest))
      throw new Error("too few replicas have this code");
    // A replica could add text that the digest does not cover.
    return { ...file, text: encodeVersion(file.service, file.modules) };
  });
}

/** Asks all replicas for the text of a name. Gives the first that `accept` does not throw for, or null. */
export async function fetchFirst<T>(
  { reader, name, signal }: Omit<Asking, "isPatient">,
  accept: (text: string, replica: ReplicaId) => T,
): Promise<T | null> {
  const { replicas, faults } = reader.cluster;
  const stop = new AbortController();
  const deadline = new Countdown(FILE_MILLIS, () => stop.abort());
  let ended = 0;
  const isPatient = (): boolean => ended < faults.quorum;
  const asking = { reader, name, isPatient, signal: AbortSignal.any([signal, stop.signal]) };
  const ask = async ({ id }: { readonly id: ReplicaId }): Promise<T> => {
    const text = await download(asking, id).finally(() => {
      ended += 1;
    });
    return accept(text, id);
  };
  const found = await Promise.any(replicas.map(ask)).catch(() => null);
  deadline.stop();
  stop.abort();
  signal.throwIfAborted();
  return found;
}

/** The items of a short list that f + 1 replicas serve under a name. */
export async function fetchAgreed(
  reader: VersionReader,
  name: string,
  itemsOf: (text: string) => readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const counts = new Map<string, number>();
  for (const text of await fetchEach(reader, name, signal))
    for (const item of new Set(itemsOf(text))) counts.set(item, (counts.get(item) ?? 0) + 1);
  return [...counts].flatMap(([item, count]) => (count >= reader.cluster.faults.oneCorrect ? item : []));
}

/** The short text that each replica serves under a name, or an empty one. Waits only briefly for more than a quorum. */
export async function fetchEach(reader: VersionReader, name: string, signal: AbortSignal): Promise<string[]> {
  const { replicas, faults } = reader.cluster;
  const stop = new AbortController();
  const asking = { reader, name, isPatient: () => true, signal: stop.signal };
  const abort = (): void => stop.abort();
  let ended = 0;
  const ask = async ({ id }: { readonly id: ReplicaId }): Promise<string> => {
    const piece = await fetchPiece(asking, id, 0).catch(() => []);
    ended += 1;
    if (ended === faults.quorum) setTimeout(abort, RETRY_MILLIS).unref();
    return Buffer.from(piece).toString();
  };
  signal.throwIfAborted();
  signal.addEventListener("abort", abort);
  const texts = await Promise.all(replicas.map(ask));
  signal.removeEventListener("abort", abort);
  return texts;
}

async function download(asking: Asking, replica: ReplicaId): Promise<string> {
  const pieces: Uint8Array[] = [];
  for (let offset = 0; offset <= KEPT_FILE_BYTES_MAX; offset += PIECE_BYTES) {
    const piece = await fetchPiece(asking, replica, offset);
    pieces.push(piece);
    if (piece.length !== PIECE_BYTES) return Buffer.concat(pieces).toString();
  }
  throw new Error("the file is too large");
}

async function fetchPiece(asking: Asking, replica: ReplicaId, offset: number): Promise<Uint8Array> {
  const late = new AbortController();
  const deadline = new Countdown(PIECE_MILLIS, () => late.abort());
  const signal = AbortSignal.any([asking.signal, late.signal]);
  try {
    for (;;) {
      const outcome = await poll({ ...asking, signal }, replica, offset);
      if (typeof outcome !== "number") return outcome;
      if (!(TEMPORARY.includes(outcome) && asking.isPatient())) throw new Error("the replica refuses");
      await sleep(RETRY_MILLIS, undefined, { signal });
    }
  } finally {
    deadline.stop();
  }
}

/** Resolves with a piece or a `ReadRefusal`. */
function poll(
  { reader, name, signal }: Asking,
  replica: ReplicaId,
  offset: number,
): Promise<Uint8Array | number> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = (): void => {
      cancel();
      reject(signal.reason);
    };
    const cancel = reader.links.start({
      replica,
      topic: ReadTopic.Versions,
      request: encodePieceRequest(name, offset),
      done(outcome) {
        signal.removeEventListener("abort", abort);
        resolve(typeof outcome === "number" ? outcome : outcome.answer);
      },
    });
    signal.addEventListener("abort", abort, { once: true });
  });
}
