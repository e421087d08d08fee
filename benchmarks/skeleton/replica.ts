// A replica of the skeleton. Replica 0 coordinates and orders; the other two are backups.
//   request  client, (key, value) for each command, the client's signature
//   prepare  two certificates of signer 0, the requests
//   vote     two certificates of the backup's signer, the backup's signature of the results' root
//   reply    client, position in the batch, the backup's id, two signatures of the root, the Merkle path
import { connect, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { connect as connectTls, createServer } from "node:tls";
import { present } from "@destiny/core/kernel/invariant";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import {
  bytesOf,
  clientKey,
  expectSigned,
  frameOf,
  KEY_BYTES,
  type Plan,
  parentOf,
  readFrames,
  replicaKey,
  signerKey,
  WORD_BYTES,
} from "./common.ts";

/** Requests of equal size, one after the other, with the digest of each and of all. */
interface Batch {
  readonly bytes: Buffer;
  readonly requests: readonly string[];
  readonly digest: string;
}

/** The levels of a Merkle tree without its root, from the leaves up. */
interface Results {
  readonly levels: readonly (readonly string[])[];
  readonly root: string;
}

/** Listens on a free port. */
export function serveReplica(plan: Plan): Server {
  const replica = new Replica(plan);
  const accept = (socket: Socket): unknown =>
    plan.id === 0 ? new Coordinator(replica, plan, socket) : replica.follow(socket);
  return createServer(plan.tls, accept).listen(0, "127.0.0.1");
}

function batchOf(bytes: Buffer, requests: readonly string[]): Batch {
  return { bytes, requests, digest: digestOf(Buffer.from(requests.join(""), "latin1")) };
}

/** The work of every replica: verification, the signer, execution. */
class Replica {
  readonly requestBytes: number;
  readonly #plan: Plan;
  readonly #signer: Socket;
  readonly #certifying: ((certificates: Buffer) => void)[] = [];
  readonly #state = new Map<string, Buffer>();

  constructor(plan: Plan) {
    this.#plan = plan;
    this.requestBytes = WORD_BYTES + plan.bundle * (KEY_BYTES + plan.valueBytes) + SIGNATURE_BYTES;
    const signer = connect(join(plan.folder, `signer-${plan.id}`));
    this.#signer = readFrames(signer, (certificates) => this.#certifying.shift()?.(certificates));
  }

  /** Verifies the client's signature, and returns the request's digest. */
  verify(request: Buffer): string {
    const end = request.length - SIGNATURE_BYTES;
    const digest = digestOf(request.subarray(0, end));
    expectSigned(clientKey(request.readUInt32LE(0)), digest, request, end);
    return digest;
  }

  /** Verifies the two certificates with which a prepare or a vote begins. */
  verifyCertificates(signer: number, { digest }: Batch, message: Buffer): void {
    expectSigned(signerKey(signer), digest, message, 0);
    expectSigned(signerKey(signer), digest, message, SIGNATURE_BYTES);
  }

  certify({ digest, bytes }: Batch, onCertified: (certificates: Buffer) => void): void {
    this.#certifying.push(onCertified);
    this.#signer.write(frameOf(bytesOf(digest), bytes));
  }

  execute({ bytes, requests }: Batch): Results {
    const commandBytes = KEY_BYTES + this.#plan.valueBytes;
    for (let start = 0; start < bytes.length; start += this.requestBytes) {
      for (let i = 0; i < this.#plan.bundle; i += 1) this.#put(bytes, start + WORD_BYTES + i * commandBytes);
    }
    const levels: string[][] = [];
    let level: string[] = requests.map((digest) => parentOf(digest, digest));
    while (level.length > 1) {
      levels.push(level);
      level = level.flatMap((node, i, all) => (i % 2 === 0 ? parentOf(node, all[i + 1] ?? node) : []));
    }
    return { levels, root: present(level[0], "a batch with a request") };
  }

  /** Serves as a backup on the coordinator's connection. */
  follow(coordinator: Socket): void {
    readFrames(coordinator, (prepare) => {
      const bytes = prepare.subarray(2 * SIGNATURE_BYTES);
      const requests: string[] = [];
      for (let start = 0; start < bytes.length; start += this.requestBytes)
        requests.push(this.verify(bytes.subarray(start, start + this.requestBytes)));
      const batch = batchOf(bytes, requests);
      this.verifyCertificates(0, batch, prepare);
      this.certify(batch, (certificates) => {
        const share = replicaKey(this.#plan.id).sign(bytesOf(this.execute(batch).root));
        coordinator.write(frameOf(certificates, share));
      });
    });
  }

  #put(bytes: Buffer, start: number): void {
    const key = digestOf(bytes.subarray(start, start + KEY_BYTES));
    let value = this.#state.get(key);
    if (value === undefined) {
      value = Buffer.alloc(this.#plan.valueBytes);
      this.#state.set(key, value);
    }
    bytes.copy(value, 0, start + KEY_BYTES, start + KEY_BYTES + value.length);
  }
}

/** Keeps two batches under way, each with half of the clients, which all share one connection. */
class Coordinator {
  readonly #replica: Replica;
  readonly #clients: Socket;
  readonly #backups: readonly Socket[];
  readonly #batchRequests: number;
  readonly #requests: Buffer[] = [];
  readonly #digests: string[] = [];
  readonly #undecided: Batch[] = [];
  #decided = 0;

  constructor(replica: Replica, { ports, clients }: Plan, socket: Socket) {
    this.#replica = replica;
    this.#batchRequests = Math.ceil(clients / 2);
    this.#backups = [1, 2].map((id) => {
      let votes = 0;
      const link = connectTls({ host: "127.0.0.1", port: ports[id], rejectUnauthorized: false });
      return readFrames(link, (vote) => {
        votes += 1;
        // The first vote decides a batch, and the second is not verified.
        if (votes > this.#decided) this.#decide(id, vote);
      });
    });
    const onRequest = (request: Buffer): void => {
      this.#requests.push(request);
      this.#digests.push(replica.verify(request));
    };
    this.#clients = readFrames(socket, onRequest, () => this.#propose());
  }

  #propose(): void {
    const count = this.#batchRequests;
    while (this.#requests.length >= (this.#undecided.length === 0 ? 1 : count)) {
      const batch = batchOf(Buffer.concat(this.#requests.splice(0, count)), this.#digests.splice(0, count));
      this.#undecided.push(batch);
      this.#replica.certify(batch, (certificates) => {
        const prepare = frameOf(certificates, batch.bytes);
        for (const backup of this.#backups) backup.write(prepare);
      });
    }
  }

  #decide(backup: number, vote: Buffer): void {
    const batch = present(this.#undecided.shift(), "a batch for each vote");
    this.#decided += 1;
    this.#replica.verifyCertificates(backup, batch, vote);
    const { levels, root } = this.#replica.execute(batch);
    expectSigned(replicaKey(backup), root, vote, 2 * SIGNATURE_BYTES);
    const own = replicaKey(0).sign(bytesOf(root));
    const proof = Buffer.concat([Uint8Array.of(backup), own, vote.subarray(2 * SIGNATURE_BYTES)]);
    const replies = batch.requests.map((_, position) => {
      const start = position * this.#replica.requestBytes;
      const path = levels.map((level, depth) => level[(position >> depth) ^ 1] ?? level[position >> depth]);
      const client = batch.bytes.subarray(start, start + WORD_BYTES);
      return frameOf(
        client,
        Uint8Array.of(position, position >> 8),
        proof,
        Buffer.from(path.join(""), "latin1"),
      );
    });
    this.#clients.write(Buffer.concat(replies));
    this.#propose();
  }
}
