import type { TLSSocket } from "node:tls";
import type { ReplicaAddress } from "@destiny/client/cluster-description";
import { fingerprintOf } from "@destiny/client/links/open-tls";
import type { Digest } from "@destiny/core/kernel/ids";
import type { Ed25519Key } from "@destiny/crypto/signatures/ed25519";
import { Answer, encodeRequest } from "@destiny/node/host/export/export-protocol";
import { dialClientPort } from "@destiny/node/transport/clients/dial-port";
import { EXPORT_PROTOCOL } from "@destiny/node/transport/clients/options";
import { Countdown, runningMillis } from "@destiny/system/time/running-time";

const CONNECT_TIMEOUT_MILLIS = 5_000;

/**
 * The download from one replica has failed. The message is a clause whose subject is that replica: "it is
 * busy ...".
 */
export class SourceError extends Error {
  override readonly name = "SourceError";
  /** Whether every correct replica would give the same reason. */
  readonly isFinal: boolean;

  constructor(reason: string, isFinal = false) {
    super(reason);
    this.isFinal = isFinal;
  }
}

/** The lowest speed at which a download from a replica is continued. */
export interface MinimumSpeed {
  readonly bytesPerSecond: number;
  /** How far the replica may fall behind that rate. The first byte may take twice as long. */
  readonly lagMillis: number;
}

/** The options of one download: the request to the replica, and the limits on its speed. */
export interface DownloadOptions {
  readonly cluster: Digest;
  readonly key: Ed25519Key;
  /** The slot that the state must include. */
  readonly slot: number;
  readonly minimumSpeed: MinimumSpeed;
  readonly signal: AbortSignal;
}

/**
 * Yields the unverified bytes of one replica's export. Throws {@link SourceError}, or the signal's reason.
 */
export async function* download(
  address: ReplicaAddress,
  options: DownloadOptions,
): AsyncGenerator<Uint8Array> {
  const { cluster, key, slot, minimumSpeed: patience, signal } = options;
  let socket: TLSSocket | undefined;
  const abort = (): void => void socket?.destroy(new Error("interrupted"));
  signal.addEventListener("abort", abort);
  try {
    socket = await dial(address, signal);
    signal.throwIfAborted();
    if (fingerprintOf(socket) !== address.fingerprint)
      throw new SourceError("its certificate is not the one in the cluster's description");
    if (socket.alpnProtocol !== EXPORT_PROTOCOL)
      throw new SourceError("it runs a version of Destiny that cannot export: install this version there");
    socket.write(encodeRequest(socket, cluster, key, slot));
    yield* chunksAfterAnswerByte(readAtMinimumRate(socket, patience));
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof SourceError ? error : new SourceError((error as Error).message);
  } finally {
    signal.removeEventListener("abort", abort);
    socket?.destroy();
  }
}

function dial(
  { clientHost: host, clientPort: port }: ReplicaAddress,
  signal: AbortSignal,
): Promise<TLSSocket> {
  const late = new AbortController();
  const deadline = new Countdown(CONNECT_TIMEOUT_MILLIS, () =>
    late.abort(new Error(`${host}:${port} does not answer`)),
  );
  const attempt = { signal: AbortSignal.any([signal, late.signal]) };
  return dialClientPort({ host, port }, EXPORT_PROTOCOL, attempt).finally(() => deadline.stop());
}

/**
 * Yields what a socket reads, and destroys the socket if it is too slow. The time that the consumer takes
 * does not count.
 */
async function* readAtMinimumRate(
  socket: TLSSocket,
  { bytesPerSecond, lagMillis }: MinimumSpeed,
): AsyncGenerator<Buffer> {
  let credit = 2 * lagMillis;
  let since: number | null = runningMillis();
  const watch = setInterval(() => {
    if (since === null || runningMillis() - since <= credit) return;
    socket.destroy(new SourceError(`it sends less than ${bytesPerSecond / 1_000} kB a second`));
  }, lagMillis / 10);
  try {
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      credit = Math.min(
        lagMillis,
        credit - (runningMillis() - since) + (1_000 * chunk.length) / bytesPerSecond,
      );
      since = null;
      yield chunk;
      since = runningMillis();
    }
  } finally {
    clearInterval(watch);
  }
}

async function* chunksAfterAnswerByte(chunks: AsyncIterable<Buffer>): AsyncGenerator<Uint8Array> {
  let isGranted = false;
  for await (const chunk of chunks) {
    if (!isGranted && chunk[0] !== Answer.Granted) throw refusalError(chunk[0]);
    yield isGranted ? chunk : chunk.subarray(1);
    isGranted = true;
  }
  if (!isGranted) throw new SourceError("it closed the connection without an answer");
}

function refusalError(answer: number | undefined): SourceError {
  switch (answer) {
    case Answer.NotAdministrator:
      return new SourceError(
        "the key is not an administrator's or an auditor's: give such a key with --key FILE, " +
          "or a replica's replica.key if the cluster has no administrators",
        true,
      );
    case Answer.Busy:
      return new SourceError("it is busy with other exports");
    case Answer.NoCheckpoint:
      return new SourceError("it has reached no stable checkpoint in time");
    default:
      return new SourceError("its answer is none that this version knows");
  }
}
