import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { fileURLToPath } from "node:url";
import { LinkPool, type LinkSource } from "@destiny/client/links/link-pool";
import type { LinkEvents } from "@destiny/client/links/link-user";
import { MESSAGES } from "@destiny/core/frames";
import { encodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { encodeReadMessage, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { grpcPathOf } from "@destiny/gateway/etcd/method-names";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { connect } from "destiny/browser";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { keyOf, requestOf } from "../support/faults/raw-client.ts";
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

/** Links that sign no hello, as those of libraries up to 0.5.0. */
function unsignedLinks({ local }: TestCluster): LinkSource {
  const pool = new LinkPool(local.description);
  return { open: (replica, user) => pool.open(replica, { ...user, signHello: undefined }) };
}

// At level 4 a client's name is its public key, which anybody may know.
describe("at level 4, where replica 2 refuses old clients", () => {
  const token = "a-token-of-some-length";
  const seed = new Uint8Array(32).fill(1);
  const { name: client } = keyOf(seed);
  let cluster: TestCluster;
  const pathOf = (name: string): string => join(cluster.local.directory, name);
  const gatewayUrl = (): string => urlOf(cluster.local.genesis.replicas[0]!.http!);

  beforeAll(async () => {
    cluster = await TestCluster.make({ replicas: 3, parameters: { featureLevel: 4 } });
    writeFileSync(pathOf("token"), token);
    for (const [id, more] of [{ tokenFile: "../token" }, {}, { refuseOldClients: true }].entries()) {
      const file = pathOf(`replica-${id}/replica.json`);
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), ...more }));
    }
    await cluster.local.start();
  });
  afterAll(() => cluster.close());

  /** Says hello in the client's name, and collects all that follows but notices without a report. */
  async function stranger(replica: number) {
    const heard: unknown[] = [];
    const events: LinkEvents = {
      up: () => heard.push("welcome"),
      down: (_, { message }) => heard.push(message),
      message: (_, reply) => heard.push(reply.type === "refusal" ? { refusal: reply.code } : reply),
      notice: (_, { queue, passed = [] }) => queue && heard.push({ passed }),
      read: (_, { outcome }) => heard.push({ outcome }),
    };
    const hello = encodeClientMessage({ type: "hello", cluster: cluster.local.description.cluster, client });
    const link = unsignedLinks(cluster).open(replica, { client, hello, events })!;
    onTestFinished(() => link.close());
    await until("an answer to the hello", () => heard.length > 0);
    return { heard, link };
  }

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
    expect((await cluster.statuses()).map(({ oldClients }) => oldClients)).toEqual([0, 0, 0]);
    expect(await cluster.refusals("-")).not.toHaveProperty("client-old-library");
  });

  test("a stranger gets no result while an old library is served, and the operator sees that library", async () => {
    const { heard, link } = await stranger(0);
    const old = new KeyValueClient(
      await cluster.client({ seed, links: unsignedLinks(cluster), coordinator: 0 }),
    );
    await old.put("secret", "value");
    const { timestamp } = (await old.get("secret")).reply;
    const request = requestOf(cluster, keyOf(new Uint8Array(32)).key, {
      client,
      timestamp,
      operations: [seed],
    });
    const inquiry = { client, isOverdue: true };
    const signature = new Uint8Array(64);
    for (const frame of [
      encodeClientMessage({ type: "inquire", inquiry: { ...inquiry, requests: [request] } }),
      encodeClientMessage({ type: "inquire", inquiry: { ...inquiry, requests: [], uploadBytes: 1e6 } }),
      encodeClientMessage({
        type: "assign",
        assign: new AssignRequest({ client, coordinator: 1, nonce: 2 ** 47, signature }),
      }),
      encodeClientMessage({ type: "submit", request }),
      encodeReadMessage({ type: "cancel", client, id: 0 }),
      encodeReadMessage({ type: "read", client, id: 0, topic: 1, request: seed, signature }),
    ])
      link.send(frame);
    await until("all answers", () => heard.length >= 5);
    const { stdout } = await destiny("status", "--dir", cluster.local.directory);
    expect(new Set(heard)).toEqual(
      new Set([
        "welcome",
        { passed: [request.digest] },
        { passed: [] },
        { refusal: RefusalCode.BadSignature },
        { outcome: ReadRefusal.Malformed },
      ]),
    );
    expect(stdout).toContain("Clients of version 0.5.0 or older are connected to replica");
    expect(cluster.log(0)).toContain(Buffer.from(client, "latin1").toString("hex"));
    expect((await stranger(2)).heard[0]).toMatch(/demands a hello that is signed/);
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

test("with plain replies, an old library gets f + 1 replies without waiting for a retry", async () => {
  const cluster = await TestCluster.start({ replicas: 3, parameters: { featureLevel: 4, replies: "plain" } });
  onTestFinished(() => cluster.close());
  const patience = { retryMillis: 60_000, retryMaxMillis: 60_000 };
  const old = new KeyValueClient(await cluster.client({ links: unsignedLinks(cluster), ...patience }));
  for (const bytes of [1, 20_000, 1]) {
    await old.put("key", new Uint8Array(bytes));
    expect(await old.get("key")).toMatchObject({ value: { length: bytes }, reply: { proof: null } });
  }
});
