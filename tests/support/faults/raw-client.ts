import { connect, type TLSSocket } from "node:tls";
import { decodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import { CLIENT_PROTOCOL } from "@destiny/client/links/client-protocols";
import { hellosOf } from "@destiny/client/links/hellos";
import { bindingOf, fingerprintOf } from "@destiny/client/links/open-tls";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { decodeNotice } from "@destiny/core/wire/clients/client-link";
import {
  type ClientMessage,
  decodeReplicaMessage,
  encodeClientMessage,
  REPLY_BYTES_MAX,
  type ReplicaMessage,
} from "@destiny/core/wire/clients/client-protocol";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeFrame, FrameParser } from "@destiny/core/wire/frame-parser";
import { toDigest } from "@destiny/core/wire/reader";
import { requestStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Ed25519Key, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { TestCluster } from "../clusters/test-cluster.ts";
import { until } from "../until.ts";

/** A connection to a replica's port for clients that sends whatever a test wants. */
export class RawClient {
  readonly received: ReplicaMessage[] = [];
  readonly #socket: TLSSocket;

  private constructor(socket: TLSSocket) {
    this.#socket = socket;
    const parser = new FrameParser(REPLY_BYTES_MAX, (frame) => {
      if ((decodeNotice(frame) ?? decodeEpochNotice(frame)) === null)
        this.received.push(decodeReplicaMessage(frame));
    });
    socket.on("data", (chunk: Buffer) => parser.push(chunk));
    socket.on("error", () => undefined);
  }

  static async open(cluster: TestCluster, replica: ReplicaId): Promise<RawClient> {
    const address = cluster.local.description.replicas[replica];
    if (address === undefined) throw new Error(`there is no replica ${replica}`);
    const socket = connect({
      host: address.clientHost,
      port: address.clientPort,
      ALPNProtocols: [CLIENT_PROTOCOL],
      rejectUnauthorized: false,
    });
    await new Promise((resolve, reject) => socket.once("secureConnect", resolve).once("error", reject));
    return new RawClient(socket);
  }

  /** The same, past its signed hello in this client's name. */
  static async greet(
    cluster: TestCluster,
    replica: ReplicaId,
    client: Digest,
    key: Ed25519Key,
  ): Promise<RawClient> {
    const raw = await RawClient.open(cluster, replica);
    raw.sayHello(cluster, client, key);
    await until("a welcome", () => raw.received.some(({ type }) => type === "welcome"));
    return raw;
  }

  sayHello({ local }: TestCluster, client: Digest, key: Ed25519Key): void {
    const channel = { fingerprint: fingerprintOf(this.#socket) ?? "", binding: bindingOf(this.#socket) };
    this.write(encodeFrame(hellosOf(local.description.cluster, client, key).signHello(channel)));
  }

  get ended(): boolean {
    return this.#socket.destroyed || this.#socket.readableEnded;
  }

  send(message: ClientMessage): void {
    this.write(encodeFrame(encodeClientMessage(message)));
  }

  write(bytes: Uint8Array): void {
    this.#socket.write(bytes);
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** A client's key of this seed. */
export function keyOf(seed: Uint8Array): { readonly key: Ed25519Key; readonly name: Digest } {
  const key = openEd25519().keyFromSeed(seed);
  return { key, name: toDigest(key.publicKey) };
}

/** A request in the name of `client`, signed by whoever has `key`. */
export function requestOf(
  cluster: TestCluster,
  key: Ed25519Key,
  fields: { readonly client: Digest; readonly timestamp: number; readonly operations: readonly Uint8Array[] },
): Request {
  return Request.create(fields, digestOf, (digest) =>
    key.sign(requestStatement(cluster.local.description, digest)),
  );
}
