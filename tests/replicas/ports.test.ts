import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { fileURLToPath } from "node:url";
import { grpcPathOf } from "@destiny/gateway/etcd/method-names";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { MESSAGES } from "@destiny/protocols/frames";
import { connect } from "destiny/browser";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { freeAddress } from "../support/free-address.ts";
import {
  ETCD_METHODS,
  HTTP_PATHS,
  MESH_ROWS,
  SERVERS,
  TABLES,
  TLS_PROTOCOLS,
  TOKEN_HOLDER,
  typesOf,
} from "../support/port-messages.ts";
import { until } from "../support/until.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** The shipped sources, by their paths under `packages` or `lab`. */
const SOURCES = new Map(
  ["packages", "lab"].flatMap((tree) =>
    readdirSync(join(ROOT, tree), { recursive: true, encoding: "utf8" })
      .filter((file) => /^(?!testkit)\w+\/src\/.*(?<!\.test)\.ts$/.test(file))
      .map((file) => [file, join(ROOT, tree, file)] as const),
  ),
);
const FILES = [...SOURCES.keys()];
const textOf = (file: string): string => readFileSync(SOURCES.get(file)!, "utf8");

describe("tests/support/port-messages.ts has a row for", () => {
  test.each(Object.entries(TABLES))("all %s", (_name, { sources, within = /.+/gs, pattern, rows }) => {
    const found = FILES.filter((file) => sources.some((source) => file.startsWith(source)))
      .flatMap((file) => textOf(file).match(within) ?? [])
      .flatMap((text) => [...text.matchAll(pattern)].map(([, type]) => type));
    expect([...new Set(found)].sort()).toEqual(typesOf(rows));
  });

  test("all messages between replicas", () => {
    // Users' protocols have the kinds from 192 on.
    expect(
      MESSAGES.slice(0, 192)
        .flatMap((entry) => entry?.name ?? [])
        .sort(),
    ).toEqual(typesOf(MESH_ROWS));
  });

  test("all servers", () => {
    const found = FILES.filter((file) => /\bcreate(Secure|Tls)?Server\(/.test(textOf(file)));
    expect(found.sort()).toEqual(Object.keys(SERVERS));
  });
});

describe("a cluster whose replica 0 demands a token", () => {
  const token = "a-token-of-some-length";
  let cluster: TestCluster;
  const pathOf = (name: string): string => join(cluster.local.directory, name);
  const gatewayUrl = (): string => urlOf(cluster.local.genesis.replicas[0]!.http!);

  beforeAll(async () => {
    cluster = await TestCluster.make({ replicas: 3 });
    writeFileSync(pathOf("token"), token);
    for (const [id, more] of [{ tokenFile: "../token" }, {}, { refuseOldClients: true }].entries()) {
      const file = pathOf(`replica-${id}/replica.json`);
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), ...more }));
    }
    await cluster.local.start();
  });
  afterAll(() => cluster.close());

  test("a page proves its key to every replica through a relay", async () => {
    const description = JSON.parse(readFileSync(pathOf("client.json"), "utf8"));
    for (const home of [0, 1, 2]) {
      const page = await connect(description, {
        gateways: gatewayUrl(),
        token,
        key: cluster.seedAt(home),
        coordinator: home,
      });
      onTestFinished(() => page.close());
      await page.put("page", "value");
    }
    expect(await cluster.refusals("-")).not.toHaveProperty("client-old-library");
  });

  test("a library that offers only old handshakes is refused, and the log names the oldest accepted version", async () => {
    for (let attempt = 0; attempt < 3; attempt += 1) {
      const socket = connectTls({
        ...cluster.local.genesis.replicas[1]!.client,
        ALPNProtocols: ["destiny-client/6", "destiny-client/1"],
        rejectUnauthorized: false,
      });
      await expect(once(socket, "secureConnect")).rejects.toThrow("no application protocol");
    }
    await until("all are counted", async () => (await cluster.refusals("-"))["client-old-library"] === 3);
    await until("the log line", () => cluster.log(1).includes("oldest accepted version of Destiny is 0.9.0"));
    expect(cluster.log(1).split("client-old-library")).toHaveLength(2);
  });

  test.each(typesOf(TLS_PROTOCOLS.rows, "a member or a guest"))(
    "%s gives a stranger no byte",
    async (protocol) => {
      const socket = connectTls({
        ...cluster.local.genesis.replicas[0]!.mesh,
        ALPNProtocols: [protocol],
        rejectUnauthorized: false,
      });
      await once(socket, "secureConnect");
      await new Promise((closed) => socket.on("error", closed).on("close", closed).resume());
      expect(socket.bytesRead).toBe(0);
    },
  );

  test("exactly the paths that the table says need the token", async () => {
    const refused: string[] = [];
    for (const path of typesOf(HTTP_PATHS.rows)) {
      const method = ["/relay", "/call/"].includes(path) ? "POST" : "GET";
      const response = await fetch(gatewayUrl() + path.replace(/receipts$/, "$&/kv/").replace(/\/$/, "/1"), {
        method,
      });
      await response.body?.cancel();
      if (response.status === 401) refused.push(path);
    }
    expect(refused).toEqual(typesOf(HTTP_PATHS.rows, TOKEN_HOLDER));
  });

  test("exactly the methods of etcd that the table says need the token", async () => {
    const address = await freeAddress();
    createClientKey(pathOf("org.key"));
    const gateway = await startGateway(
      ...["--connect", pathOf("client.json"), "--key", pathOf("org.key")],
      ...["--token-file", pathOf("token"), "--etcd", address],
    );
    onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
    await untilReady(gateway);
    const session = connectHttp2(`http://${address}`);
    onTestFinished(() => session.destroy());
    const refused: string[] = [];
    for (const name of typesOf(ETCD_METHODS.rows)) {
      const call = session.request({
        ":method": "POST",
        ":path": grpcPathOf(name),
        "content-type": "application/grpc",
      });
      const [headers] = await once(call.on("error", () => undefined).end(new Uint8Array(5)), "response");
      if (decodeURIComponent(headers["grpc-message"]).includes("user name is empty")) refused.push(name);
    }
    expect(refused).toEqual(typesOf(ETCD_METHODS.rows, TOKEN_HOLDER));
  });
});
