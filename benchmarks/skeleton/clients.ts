import type { Socket } from "node:net";
import { connect } from "node:tls";
import { present } from "@destiny/core/kernel/invariant";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import {
  bytesOf,
  clientKey,
  expectSigned,
  KEY_BYTES,
  type Plan,
  parentOf,
  readFrames,
  replicaKey,
  WORD_BYTES,
} from "./common.ts";

const KEYS = 10_000;
/** Offsets in a reply, whose format is in replica.ts. */
const BACKUP_AT = WORD_BYTES + 2;
const PROOF_AT = BACKUP_AT + 1;
const PATH_AT = PROOF_AT + 2 * SIGNATURE_BYTES;

type Load = Pick<Plan, "clients" | "bundle" | "valueBytes">;

/** The skeleton's clients. Each signs a request, verifies the reply's proof, and sends its next request. */
export class SkeletonClients {
  readonly #load: Load;
  readonly #onReply: (millis: number) => void;
  readonly #socket: Socket;
  readonly #pending: { readonly digest: string; readonly sentAt: number }[] = [];
  readonly #unsent: Buffer[] = [];
  /** The root whose signatures were verified last. The replies of one batch share it. */
  #verifiedRoot = "";
  #commands = 0;

  constructor(port: number, load: Load, onReply: (millis: number) => void) {
    this.#load = load;
    this.#onReply = onReply;
    const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false });
    const flush = (): void => void socket.write(Buffer.concat(this.#unsent.splice(0)));
    this.#socket = readFrames(socket, (reply) => this.#receive(reply), flush);
    for (let client = 0; client < load.clients; client += 1) this.#request(client);
    flush();
  }

  close(): void {
    this.#socket.destroy();
  }

  #request(client: number): void {
    const { bundle, valueBytes } = this.#load;
    const signatureAt = 2 * WORD_BYTES + bundle * (KEY_BYTES + valueBytes);
    const frame = Buffer.alloc(signatureAt + SIGNATURE_BYTES, this.#commands % 256);
    frame.writeUInt32LE(frame.length - WORD_BYTES, 0);
    frame.writeUInt32LE(client, WORD_BYTES);
    for (let start = 2 * WORD_BYTES; start < signatureAt; start += KEY_BYTES + valueBytes) {
      frame.write(String(this.#commands % KEYS).padStart(KEY_BYTES, "0"), start, "latin1");
      this.#commands += 1;
    }
    const digest = digestOf(frame.subarray(WORD_BYTES, signatureAt));
    this.#pending[client] = { digest, sentAt: performance.now() };
    frame.set(clientKey(client).sign(bytesOf(digest)), signatureAt);
    this.#unsent.push(frame);
  }

  #receive(reply: Buffer): void {
    const client = reply.readUInt32LE(0);
    const { digest, sentAt } = present(this.#pending[client], "a request for each reply");
    let node = parentOf(digest, digest);
    let position = reply.readUInt16LE(WORD_BYTES);
    for (let start = PATH_AT; start < reply.length; start += 32, position >>= 1) {
      const sibling = reply.toString("latin1", start, start + 32);
      node = position % 2 === 0 ? parentOf(node, sibling) : parentOf(sibling, node);
    }
    if (node !== this.#verifiedRoot) {
      expectSigned(replicaKey(0), node, reply, PROOF_AT);
      expectSigned(replicaKey(reply.readUInt8(BACKUP_AT)), node, reply, PROOF_AT + SIGNATURE_BYTES);
      this.#verifiedRoot = node;
    }
    this.#onReply(performance.now() - sentAt);
    this.#request(client);
  }
}
