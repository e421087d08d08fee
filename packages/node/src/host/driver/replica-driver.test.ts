import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { defaultParameters } from "@destiny/core/parameters";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { Replica } from "@destiny/core/replica/replica";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { type Reply, rootOfReply } from "@destiny/core/wire/clients/reply";
import { Request } from "@destiny/core/wire/clients/request";
import { toDigest } from "@destiny/core/wire/reader";
import { executionStatement, type Preamble, requestStatement } from "@destiny/core/wire/statement";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import {
  dealThreshold,
  generateMultisigKey,
  openScheme,
  openShareSigner,
} from "@destiny/crypto/certificates/keys";
import type { CertificateScheme } from "@destiny/crypto/certificates/scheme";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { ThreshSign } from "@destiny/signer/counters/threshsign";
import { inProcessSigner } from "@destiny/testkit/driver/in-process-signer";
import { afterEach, expect, test, vi } from "vitest";
import { createMetrics } from "../../observability/metrics.ts";
import { Store } from "../../store/store.ts";
import { KeyTables } from "./key-tables.ts";
import { ReplicaDriver, type ReplicaDriverOptions } from "./replica-driver.ts";
import { Verifier } from "./verifier.ts";

const N = 3;
const preamble: Preamble = { cluster: toDigest(new Uint8Array(32).fill(7)), configuration: 0 };
const backend = openBls(() => {});
const queue = new CheckQueue(backend);
const ed25519 = openEd25519();
const signatures = new SignatureVerifier(ed25519);
const protocol = present(loadedProtocol("destiny"), "destiny is in the catalogue");
const cleanups: (() => void | Promise<void>)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Drivers of one process with real cryptography and stores, and links that are queues. */
class Bench {
  readonly drivers: ReplicaDriver<Replica>[] = [];
  readonly replies = new Map<string, Reply>();
  readonly failures: Error[] = [];
  readonly reports: string[] = [];
  readonly pi: CertificateScheme;
  readonly #seed = randomBytes(32);

  private constructor(pi: CertificateScheme) {
    this.pi = pi;
  }

  static async open(): Promise<Bench> {
    const members = Array.from({ length: N }, () => generateMultisigKey(backend, randomBytes));
    const faults = protocol.faults(N);
    const tauKeys = {
      kind: "multisig",
      threshold: faults.quorum,
      members: members.map((m) => m.member),
    } as const;
    const dealt = dealThreshold(backend, N, faults.oneCorrect, randomBytes);
    const tau = await openScheme(backend, queue, tauKeys);
    const pi = await openScheme(backend, queue, dealt.keys);
    const identityKeys = members.map(() => ed25519.keyFromSeed(randomBytes(32)));
    const identities = identityKeys.map(({ publicKey }) => ({ bootEpoch: 1, publicKey }));
    const keys = new KeyTables({ tau, identities });
    const verifier = new Verifier({ preamble, keys, pi, signatures });
    const bench = new Bench(pi);
    for (let self = 0; self < N; self += 1) {
      const machine = new ThreshSign({
        preamble,
        replica: self,
        bootEpoch: 1,
        instances: N + 1,
        shares: openShareSigner(backend, "multisig", present(members[self], "a member").secret),
        identity: present(identityKeys[self], "an identity"),
      });
      const description = {
        preamble,
        replica: self,
        bootEpoch: 1,
        instances: N + 1,
        identityKey: present(identityKeys[self], "an identity").publicKey,
        shareKey: new Uint8Array(0),
        shareProof: new Uint8Array(0),
      };
      const subsystem = inProcessSigner(machine, description, present(identityKeys[self], "an identity"));
      const shareSigner = openShareSigner(backend, "threshold", present(dealt.secrets[self], "a secret"));
      await bench.#addDriver(self, { verifier, jobs: { preamble, keys, pi, shareSigner, subsystem } });
    }
    for (const driver of bench.drivers) await driver.recover();
    for (const driver of bench.drivers) driver.start();
    return bench;
  }

  async #addDriver(self: ReplicaId, parts: Pick<ReplicaDriverOptions<Replica>, "verifier" | "jobs">) {
    const dir = mkdtempSync(join(tmpdir(), "destiny-driver-"));
    cleanups.push(() => rmSync(dir, { recursive: true, force: true }));
    const failed = (error: Error): void => void this.failures.push(error);
    const identity = { cluster: preamble.cluster, replica: self };
    const store = await Store.open({ dir, ...identity, historyBytesMax: 1 << 26, failed });
    cleanups.push(() => store.close());
    const send = (to: ReplicaId, frame: Uint8Array): void =>
      void setImmediate(() => this.drivers[to]?.onFrame(self, frame));
    const driver = new ReplicaDriver({
      self,
      hash: digestOf,
      create: (outbox) =>
        new Replica({
          replies: "proven",
          self,
          faults: protocol.faults(N),
          ordering: protocol.ordering,
          parameters: defaultParameters(N),
          clientPolicy: { type: "anyone", clientsMax: 1000 },
          service: new KeyValue(),
          hash: digestOf,
          outbox,
        }),
      store,
      ...parts,
      recorder: createMetrics({ processMetrics: false }),
      links: {
        send,
        broadcast: (frame) => {
          for (let to = 0; to < N; to += 1) if (to !== self) send(to, frame);
        },
        pause: () => {},
        resume: () => {},
      },
      reply: (reply) => void this.replies.set(`${reply.client}:${reply.timestamp}`, reply),
      report: (peer, reason) => void this.reports.push(`${peer} ${reason}`),
      failed,
    });
    cleanups.push(() => driver.stop());
    this.drivers.push(driver);
  }

  /** A client coordinated by `defaultCoordinator`. */
  client(defaultCoordinator: ReplicaId): { key: Digest; sign: (digest: Digest) => Uint8Array } {
    for (let attempt = 0; ; attempt += 1) {
      this.#seed[0] = attempt;
      this.#seed[1] = defaultCoordinator;
      const pair = ed25519.keyFromSeed(this.#seed);
      const key = toDigest(pair.publicKey);
      const coordinator = this.drivers[0]?.replica.coordinatorOf(key);
      if (coordinator === defaultCoordinator) {
        return { key, sign: (digest) => pair.sign(requestStatement(preamble, digest)) };
      }
    }
  }

  async reply(client: Digest, timestamp: number): Promise<Reply> {
    for (;;) {
      expect(this.failures).toEqual([]);
      const reply = this.replies.get(`${client}:${timestamp}`);
      if (reply !== undefined) return reply;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
}

test("requests that arrive in one turn of the event loop share a batch", async () => {
  const bench = await Bench.open();
  const { key, sign } = bench.client(0);
  const operations = [encodeOperation(OperationKind.Command, encodePut("key", Uint8Array.of(1)))];
  for (const timestamp of [1, 2, 3])
    void bench.drivers[0]?.submit(Request.create({ client: key, timestamp, operations }, digestOf, sign));
  expect(await bench.reply(key, 1)).toMatchObject({ type: "proven", count: 3 });
});

test("reads without a slot that arrive in one turn of the event loop enter the replica together", async () => {
  const driver = present((await Bench.open()).drivers[0], "a driver");
  const opened = vi.spyOn(driver.replica.reads, "openUnanimous");
  const read = {
    client: "c".repeat(32),
    topic: ReadTopic.Unanimous,
    request: new Uint8Array(0),
    reply: vi.fn(),
  };
  for (let i = 0; i < 3; i += 1) driver.reads.open(read);
  await expect.poll(() => read.reply).toHaveBeenCalledTimes(3);
  expect(opened).toHaveBeenCalledOnce();
});

test("commands through every coordinator execute everywhere and are answered with one proof", async () => {
  const bench = await Bench.open();
  for (let round = 1; round <= 5; round += 1) {
    for (let defaultCoordinator = 0; defaultCoordinator < N; defaultCoordinator += 1) {
      const { key, sign } = bench.client(defaultCoordinator);
      const put = encodePut(`key-${defaultCoordinator}`, Uint8Array.of(round));
      const operations = [encodeOperation(OperationKind.Command, put)];
      const request = Request.create({ client: key, timestamp: round, operations }, digestOf, sign);
      await bench.drivers[defaultCoordinator]?.submit(request);
    }
  }
  for (let defaultCoordinator = 0; defaultCoordinator < N; defaultCoordinator += 1) {
    const reply = await bench.reply(bench.client(defaultCoordinator).key, 5);
    expect(reply.type).toBe("proven");
    if (reply.type !== "proven") continue;
    const statement = executionStatement(
      preamble,
      reply,
      present(rootOfReply(reply, digestOf), "a path that fits"),
    );
    expect(await bench.pi.verify([{ statement, certificate: reply.aggregate }])).toEqual([true]);
  }
  expect(bench.reports).toEqual([]);
  for (const driver of bench.drivers) expect(driver.replica.status().commands).toBe(15);
});
