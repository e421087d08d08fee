import { once } from "node:events";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { connect, createServer, type TLSSocket } from "node:tls";
import type { VerifiedReply } from "@destiny/client/proofs/verified-reply";
import { encodeFrame, STATE_KINDS } from "@destiny/core/frames";
import { ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { BackgroundQuota } from "@destiny/core/link/background-quota";
import { savedTree } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { toHex } from "@destiny/core/wire/hex";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { Answer, encodeRequest } from "@destiny/node/host/export/export-protocol";
import { EXPORTS_MAX, ExportServer } from "@destiny/node/host/export/export-server";
import { Store } from "@destiny/node/store/store";
import { EXPORT_PROTOCOL } from "@destiny/node/transport/clients/options";
import { bytesOf, ExportBed, type HashedTree, treeOf } from "@destiny/testkit/node/export-bed";
import { expect, onTestFinished, test } from "vitest";
import type { ExportFacts } from "./export-reader.ts";
import { type FetchExportOptions, fetchExport } from "./fetch-export.ts";

type Serve = (socket: TLSSocket) => void;

/** A cluster with one real store and export server. Each of its three addresses behaves as a test wants. */
class Scene {
  readonly lines: string[] = [];
  readonly links = { areSaturated: false };
  readonly quota = new BackgroundQuota(this.links);
  readonly bed: ExportBed;
  readonly store: Store;
  readonly server: ExportServer;
  readonly honest: Serve = (socket) => this.server.accept(socket, () => undefined);

  private constructor(bed: ExportBed, store: Store) {
    this.bed = bed;
    this.store = store;
    const configuration = present(bed.replicas[0], "a replica");
    this.server = new ExportServer({ configuration, store, quota: this.quota, log: () => undefined });
  }

  static async open(): Promise<Scene> {
    const bed = await ExportBed.make();
    const owner = { cluster: clusterOf(bed.genesis), replica: 0, keptKinds: STATE_KINDS };
    const dir = join(bed.folder, "cluster", "data");
    const scene = new Scene(
      bed,
      await Store.open({ dir, ...owner, historyBytesMax: 0, failed: () => undefined }),
    );
    onTestFinished(async () => {
      scene.server.close();
      await scene.store.close();
      bed.remove();
    });
    return scene;
  }

  get out(): string {
    return join(this.bed.folder, "export");
  }

  /** Saves a stable checkpoint that shares no node with earlier ones, and keeps none of them. */
  async checkpoint(seq: number, values: number): Promise<HashedTree> {
    const { store } = this;
    const dropped = Array.from({ length: store.nodes.end - 1 }, (_, index) => index + 1);
    const tree = treeOf(values, store.nodes);
    const anchor = await this.bed.anchor(tree, seq);
    const saved = savedTree(anchor.part, tree.root, { end: store.nodes.end, dropped });
    store.saveCheckpoint({ seq, cut: [], meta: new Uint8Array(0), ...saved });
    store.append({ instance: ROOT, kind: MessageKind.Anchor, seq: 0 }, encodeFrame(ROOT, anchor));
    await expect.poll(() => store.loadCheckpoint()?.seq).toBe(seq);
    return tree;
  }

  /** Listens with a replica's certificate, and returns the port. */
  async listen(id: number, serve: Serve): Promise<number> {
    const { self, tlsKeyPem: key } = present(this.bed.replicas[id], "a replica");
    const server = createServer(
      { cert: self.certificate.pem, key, ALPNProtocols: [EXPORT_PROTOCOL] },
      (socket) => serve(socket.on("error", () => undefined)),
    );
    onTestFinished(() => void server.close());
    await once(server.listen(0, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  }

  /** Exports a cluster whose last acknowledged slot is 100. */
  async fetch(behaviours: readonly Serve[], options: Partial<FetchExportOptions> = {}): Promise<ExportFacts> {
    const description = describeCluster(this.bed.genesis);
    const ports = await Promise.all(behaviours.map((serve, id) => this.listen(id, serve)));
    const replicas = description.replicas.map((each) => ({ ...each, clientPort: ports[each.id] as number }));
    return fetchExport({
      cluster: { ...description, replicas },
      administrator: this.bed.administrator,
      out: this.out,
      first: 0,
      client: { submit: () => setTimeout(5, { seq: 100 } as VerifiedReply) },
      log: (line) => this.lines.push(line),
      ...options,
    });
  }

  /** Connects to the honest server, and makes a request for this connection without sending it. */
  async dial(
    port: number,
    slot: number,
  ): Promise<{ readonly socket: TLSSocket; readonly request: Uint8Array }> {
    const socket = connect({
      host: "127.0.0.1",
      port,
      rejectUnauthorized: false,
      ALPNProtocols: [EXPORT_PROTOCOL],
    });
    onTestFinished(() => void socket.destroy());
    await once(socket, "secureConnect");
    const key = openEd25519().keyFromSeed(this.bed.administrator);
    return { socket, request: encodeRequest(socket, clusterOf(this.bed.genesis), key, slot) };
  }
}

function granted(bytes: Uint8Array): Buffer {
  return Buffer.concat([Uint8Array.of(Answer.Granted), bytes]);
}

async function answerTo(socket: TLSSocket, request: Uint8Array): Promise<number> {
  socket.write(request);
  return (await once(socket, "data"))[0][0];
}

test("the export goes on with another replica after a stale state and a changed byte", async () => {
  const scene = await Scene.open();
  const tree = await scene.checkpoint(128, 50);
  const bytes = bytesOf(await scene.bed.header(tree, 128), tree);
  const stale = granted(bytesOf(await scene.bed.header(tree, 64), tree));
  const changed = granted(bytes).fill(7, bytes.length - 2_000, bytes.length - 1_990);
  await scene.fetch([
    (socket) => socket.resume().end(stale),
    (socket) => socket.resume().end(changed),
    scene.honest,
  ]);
  expect(scene.lines).toEqual([
    expect.stringMatching(/^replica 0 .* ends at slot 64, before slot 100/),
    expect.stringMatching(/^replica 1 .* has been changed/),
  ]);
  expect(readFileSync(scene.out).equals(bytes)).toBe(true);
  expect(statSync(scene.out).mode & 0o077).toBe(0);
});

test("replicas that stall or end early are given up with their reasons, and an earlier export stays", async () => {
  const scene = await Scene.open();
  const tree = treeOf(50);
  const half = granted(bytesOf(await scene.bed.header(tree, 128), tree)).subarray(0, 30_000);
  writeFileSync(scene.out, "DESTINY EXPORT of yesterday");
  const behaviours: Serve[] = [
    (socket) => socket.write(half),
    (socket) => socket.resume().end(half),
    () => undefined,
  ];
  const fetched = scene.fetch(behaviours, { rounds: [{ bytesPerSecond: 1_000_000, lagMillis: 500 }] });
  await expect(fetched).rejects.toThrow(
    /replica 0: it sends less .*replica 1: .*cut short.*replica 2: it sends less/,
  );
  expect(readdirSync(scene.bed.folder).sort()).toEqual(["cluster", "export"]);
  expect(readFileSync(scene.out, "utf8")).toContain("yesterday");
});

test("a file that is no export is not replaced", async () => {
  const scene = await Scene.open();
  const out = join(scene.bed.folder, "cluster", "admin.key");
  await expect(scene.fetch([], { out })).rejects.toThrow("exists and is no export");
});

test("a host key gets nothing from a cluster that has administrators", async () => {
  const scene = await Scene.open();
  await scene.checkpoint(128, 1);
  const administrator = Buffer.from(scene.bed.replicas[0]?.secrets.hostSeed ?? "", "hex");
  const fetched = scene.fetch([scene.honest, scene.honest, scene.honest], { administrator });
  await expect(fetched).rejects.toThrow(/^the key is not an administrator's/);
});

test("an export waits for its quota while the links are saturated, and ends when they are not", async () => {
  const scene = await Scene.open();
  await scene.checkpoint(128, 3_000);
  scene.links.areSaturated = true;
  let served: TLSSocket | undefined;
  const serve: Serve = (socket) => {
    served = socket;
    scene.honest(socket);
  };
  const fetched = scene.fetch([serve, serve, serve]);
  await expect.poll(() => served !== undefined && !scene.quota.allows(served)).toBe(true);
  await setTimeout(100);
  expect(served?.writableEnded).toBe(false);
  scene.links.areSaturated = false;
  await fetched;
});

test("a former administrator gets no export", async () => {
  const scene = await Scene.open();
  await scene.checkpoint(128, 1);
  const replica = present(scene.bed.replicas[0], "a replica");
  const genesis = { ...replica.genesis, identity: toHex(clusterOf(replica.genesis)), epoch: 1 };
  const answerUnder = async (administrators: Genesis["administrators"]): Promise<number> => {
    const configuration = { ...replica, genesis: { ...genesis, ...(administrators && { administrators }) } };
    const server = new ExportServer({
      configuration,
      store: scene.store,
      quota: scene.quota,
      log: () => undefined,
    });
    onTestFinished(() => server.close());
    const port = await scene.listen(0, (socket) => server.accept(socket, () => undefined));
    const { socket, request } = await scene.dial(port, 100);
    return answerTo(socket, request);
  };
  expect(await answerUnder(genesis.administrators)).toBe(Answer.Granted);
  expect(await answerUnder({ keys: ["ab".repeat(32)], threshold: 1 })).toBe(Answer.NotAdministrator);
});

test.each<[string, (scene: Scene) => Promise<Uint8Array>]>([
  ["says that the key is no administrator's", async () => Uint8Array.of(Answer.NotAdministrator)],
  ["sends an unknown answer", async () => Uint8Array.of(200)],
  [
    "sends another state under the true certificate",
    async ({ bed }) => {
      const other = treeOf(2);
      return granted(bytesOf({ ...(await bed.header(treeOf(1), 128)), state: other.state }, other));
    },
  ],
])("one replica that %s does not end the export", async (_, lie) => {
  const scene = await Scene.open();
  const tree = await scene.checkpoint(128, 1);
  const bytes = await lie(scene);
  await scene.fetch([(socket) => socket.resume().end(bytes), scene.honest, scene.honest]);
  expect(readFileSync(scene.out).equals(bytesOf(await scene.bed.header(tree, 128), tree))).toBe(true);
});

test("a request holds only on the connection for which it was signed", async () => {
  const scene = await Scene.open();
  await scene.checkpoint(128, 1);
  const port = await scene.listen(0, scene.honest);
  const first = await scene.dial(port, 100);
  const second = await scene.dial(port, 100);
  expect(await answerTo(second.socket, first.request)).toBe(Answer.NotAdministrator);
  expect(await answerTo(first.socket, first.request)).toBe(Answer.Granted);
});

test("a replica waits for a checkpoint that covers the slot, and refuses exports above its limit", async () => {
  const scene = await Scene.open();
  await scene.checkpoint(64, 1);
  const port = await scene.listen(0, scene.honest);
  const asked = await Promise.all(Array.from({ length: EXPORTS_MAX + 1 }, () => scene.dial(port, 100)));
  const answers = asked.map(({ socket, request }) => answerTo(socket, request));
  expect(await Promise.race(answers)).toBe(Answer.Busy);
  await scene.checkpoint(128, 1);
  expect((await Promise.all(answers)).filter((answer) => answer === Answer.Granted)).toHaveLength(
    EXPORTS_MAX,
  );
});

test("a checkpoint stays on the disk while it is exported, and goes afterwards", async () => {
  const scene = await Scene.open();
  const tree = await scene.checkpoint(128, 600);
  let connection: TLSSocket | undefined;
  // A corked socket never drains, so the server stops after its first chunk.
  const stalled: Serve = (socket) => {
    if (socket.alpnProtocol !== EXPORT_PROTOCOL) return;
    connection = socket;
    socket.cork();
    scene.honest(socket);
  };
  const fetched = scene.fetch([stalled, scene.honest, scene.honest]);
  await expect.poll(() => connection?.writableLength).toBeGreaterThan(100_000);
  await scene.checkpoint(192, 1);
  await scene.checkpoint(256, 2);
  connection?.uncork();
  expect([(await fetched).slot, scene.lines]).toEqual([128, []]);

  await expect.poll(() => connection?.destroyed).toBe(true);
  await scene.checkpoint(320, 3);
  await expect.poll(() => scene.store.nodes.read(tree.root)).toBeUndefined();
});
