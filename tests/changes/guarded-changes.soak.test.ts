import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import { ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { fromHex } from "@destiny/core/wire/hex";
import { FetchAnchor } from "@destiny/core/wire/members/handover";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import type { Message } from "@destiny/core/wire/peers/messages";
import { FetchNodes } from "@destiny/core/wire/peers/state-transfer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import {
  loadReplicaConfiguration,
  type ReplicaConfiguration,
} from "@destiny/node/configuration/replica-configuration";
import { linkNameOf } from "@destiny/node/host/epochs/guests";
import { Mesh } from "@destiny/node/transport/mesh/mesh";
import { proposeCancellation } from "@destiny/operator/changes/plan";
import { surveyCluster } from "@destiny/operator/changes/survey";
import { awaitEnd } from "@destiny/operator/changes/watch";
import { decodeFrame, encodeFrame } from "@destiny/protocols/frames";
import { digestOfProgram } from "@destiny/runtime/loading/program-digest";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

// Replica 2 first runs code that nobody has approved, and then lies about its version. After the replica has
// been replaced, its keys ask for data. The tests share one cluster and run in this order.

const LIBRARY = new URL("../../packages/destiny/dist/index.js", import.meta.url).href;
const LIMIT = { timeout: 120_000 };
const folder = mkdtempSync(join(tmpdir(), "destiny-programs-"));
let cluster: TestCluster;
let retired: ReplicaConfiguration;

/** Writes a program whose versions 2 and 3 have this price, and returns its path. */
function writeProgram(name: string, price: number, newest = 2): string {
  writeFileSync(
    join(folder, name),
    `import { defineService } from ${JSON.stringify(LIBRARY)};
    const common = { name: "shop", initial: () => ({}) };
    const v1 = defineService({ ...common, commands: { price: () => 1 } });
    const caught = () => { try { return process.env.PATH; } catch { return null; } };
    const commands = { price: () => ${price}, path: () => process.env.PATH, caught };
    const v2 = defineService({ ...common, version: 2, previous: v1, commands });
    const v3 = defineService({ ...common, version: 3, previous: v2, commands });
    export default v${newest};`,
  );
  return join(folder, name);
}

beforeAll(async () => {
  const module = writeProgram("shop.mjs", 2);
  const service = { name: "shop", version: "1" };
  cluster = await TestCluster.start({ replicas: 3, service, module, admission: [] }, [0, 1]);
  writeProgram("shop.mjs", 999);
  await cluster.local.startReplica(2);
}, LIMIT.timeout);

afterAll(async () => {
  await cluster?.close();
  rmSync(folder, { recursive: true, force: true });
});

test("only the approved program brings a version into force", LIMIT, async () => {
  const { local } = cluster;
  const approved = writeProgram("approved.mjs", 2);
  const other = writeProgram("other.mjs", 999);
  const file = join(folder, "change.json");
  const where = ["--dir", local.directory];
  await destiny("upgrade", "--service", "2", "--out", file, ...where);
  expect(await destiny("approve", file, "--program", other, ...where)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(digestOfProgram(approved)),
    stderr: expect.stringContaining(`other.mjs has the digest ${digestOfProgram(other)}`),
  });
  expect(await destiny("approve", file, "--program", approved, ...where)).toMatchObject({ code: 0 });

  const change = new Command(["change", file, ...where]);
  onTestFinished(() => void change.child.kill());
  const reason = `this program has ${digestOfProgram(other)}`;
  await until("replica 2 is not ready", () => (change.stdout + change.stderr).includes(reason), 60_000);
  const survey = await surveyCluster(join(local.directory, "client.json"));
  expect(survey.current.service?.version).toBe("1");

  await local.stopReplica(2);
  writeProgram("shop.mjs", 2);
  await local.startReplica(2);
  expect(await change.end()).toMatchObject({ code: 0 });
  expect(local.genesis.programDigest).toBe(digestOfProgram(approved));
  await expect(awaitEnd(survey.current, proposeCancellation(survey), {})).rejects.toThrow(
    "too late to cancel: the change has already begun epoch 1",
  );
});

test(
  "replicas that restart with the next program keep the approved price until the upgrade",
  LIMIT,
  async () => {
    const { local } = cluster;
    const where = ["--dir", local.directory];
    const call = (name: string) =>
      fetch(`http://127.0.0.1:${local.genesis.replicas[0]?.http?.port}/call/${name}`, {
        method: "POST",
      }).then((response) => response.text());
    await until(
      "all replicas have a copy",
      () => [0, 1, 2].every((id) => existsSync(join(local.replicaDirectory(id), "approved-program.json"))),
      60_000,
    );
    await Promise.all([0, 1, 2].map((id) => local.stopReplica(id)));
    const program = writeProgram("shop.mjs", 50, 3);
    await Promise.all([0, 1, 2].map((id) => local.startReplica(id)));
    expect(JSON.parse(await call("price"))).toBe(2);
    for (const name of ["path", "caught"])
      expect(await call(name)).toContain("process.env.PATH cannot be used in a service");
    expect(await destiny("upgrade", "--program", program, ...where)).toMatchObject({ code: 0 });
    expect(JSON.parse(await call("price"))).toBe(50);
  },
);

test("a member that answers as a version without epochs is replaced", LIMIT, async () => {
  const { local } = cluster;
  await local.stopReplica(2);
  retired = loadReplicaConfiguration(local.replicaDirectory(2));
  const { self, tlsKeyPem: key } = retired;
  const tls = { cert: self.certificate.pem, key, ALPNProtocols: ["destiny-client/1"] };
  const faulty = createServer(tls, (socket) => socket.on("error", () => undefined));
  onTestFinished(() => void faulty.close());
  await once(faulty.listen(self.client.port, self.client.host), "listening");
  await local.replace(2);
  expect(local.genesis.replicas[2]?.hostKey).not.toBe(self.hostKey);
});

test("the keys of a former member get no state, and its gateway is not admitted", LIMIT, async () => {
  const { genesis } = cluster.local;
  const { mesh: address, certificate } = present(genesis.replicas[0], "a member");
  const received: Message[] = [];
  const mesh = await Mesh.open({
    self: 3,
    cluster: linkNameOf(genesis),
    listen: { host: "127.0.0.1", port: 0 },
    certPem: retired.self.certificate.pem,
    keyPem: retired.tlsKeyPem,
    peers: [{ id: 0, ...address, fingerprint: certificate.fingerprint, certPem: certificate.pem }],
    onFrame: (_from, frame) => void received.push(decodeFrame(frame, digestOf).message),
    onLink: () => undefined,
    report: () => undefined,
    log: () => undefined,
  });
  onTestFinished(() => mesh.close());
  await until("the former member has a link", () => mesh.linked(0));
  const { stable: seq } = await cluster.status(0);
  mesh.send(0, encodeFrame(ROOT, new FetchNodes({ seq, ticket: 1, places: [{ depth: 0, path: "" }] })));
  mesh.send(0, encodeFrame(ROOT, new FetchAnchor({ stable: 0 })));
  await until("the member answers", () => received.length > 0);
  expect(received).toEqual([expect.any(Anchor)]);

  const seed = fromHex(retired.secrets.gatewaySeed);
  await expect(cluster.client({ seed }).then((client) => client.submit(Uint8Array.of(0)))).rejects.toThrow(
    "does not admit this key",
  );
});
