import type { Server } from "node:http";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { serveSite } from "../support/browsers/site.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { sharedProofs } from "../support/faults/late-proof.ts";
import { openLyingGateway } from "../support/faults/lying-gateway.ts";

const servers: Server[] = [];
let browser: Browser;

beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(async () => {
  await browser?.close();
  for (const server of servers) server.close().closeAllConnections();
});

/** A site for the cluster, which is closed after the last test. */
async function openSite(cluster: TestCluster): Promise<string> {
  const { url, server } = await serveSite(cluster.local.description);
  servers.push(server);
  return url;
}

function gatewaysOf({ local }: TestCluster): string[] {
  return local.genesis.replicas.map(({ http }) => `http://${http?.host}:${http?.port}`);
}

/** Runs a program in a page of the site, which has `destiny` and `gateways`, and gives what it returns. */
async function inPage(site: string, gateways: readonly string[], program: string): Promise<unknown> {
  const page = await browser.newPage();
  await page.goto(site);
  try {
    return await page.evaluate(`(async () => {
      const destiny = await import("/destiny.js");
      const gateways = ${JSON.stringify(gateways)};
      ${program}
    })()`);
  } finally {
    await page.close();
  }
}

const WRITE_READ_VERIFY = `
  const { connect, verifyProof, verifyReceipt } = destiny;
  const db = await connect("/client.json", { gateways });
  const existed = await db.put("greeting", "hello 🌍");
  const { value, proof } = await db.get("greeting").withProof();
  const other = await db.put("greeting", "something else").withProof();
  const receipt = JSON.parse(JSON.stringify(await db.delete("greeting").withReceipt()));
  await db.close();
  const results = proof.reply.results.map((result) => result.replace(/.$/, (digit) => (digit === "0" ? "1" : "0")));
  return {
    existed,
    value,
    holds: await verifyProof(JSON.parse(JSON.stringify(proof)), "/client.json"),
    receipt: await verifyReceipt(receipt, "/client.json").then(({ caller, name, args }) => [caller === db.id, name, args]),
    otherReceipt: await verifyReceipt({ ...receipt, name: "get" }, "/client.json").catch(({ code }) => code),
    otherValue: await verifyProof({ ...proof, value: "hello" }, "/client.json"),
    otherResult: await verifyProof({ ...proof, encoding: "bytes", value: results[0].slice(4), reply: { ...proof.reply, results } }, "/client.json"),
    otherCertificate: await verifyProof({ ...proof, reply: { ...proof.reply, proof: other.proof.reply.proof } }, "/client.json"),
  };`;

const REPLY_SCHEMES = [
  ["dqpbft", "list", 4],
  ["destiny", "threshold", 3],
  ["destiny", "multisig", 3],
] as const;

test.each(REPLY_SCHEMES)(
  "a page writes, reads, verifies a proof and a receipt, and notices forged ones (%s, %s)",
  async (protocol, replies, replicas) => {
    const cluster = await TestCluster.start({ protocol, replicas, origins: ["*"], schemes: { replies } });
    try {
      const [gateway = ""] = gatewaysOf(cluster);
      expect(await inPage(await openSite(cluster), [gateway], WRITE_READ_VERIFY)).toEqual({
        existed: false,
        value: "hello 🌍",
        holds: true,
        receipt: [true, "delete", { key: "greeting" }],
        otherReceipt: "BAD_RECEIPT",
        otherValue: false,
        otherResult: false,
        otherCertificate: false,
      });
    } finally {
      await cluster.close();
    }
  },
);

test("a page verifies the proof of a read that has shared its signatures", async () => {
  const cluster = await TestCluster.start({ replicas: 3, origins: ["*"] });
  try {
    const [proof] = await sharedProofs(cluster);
    const program = `return destiny.verifyProof(${JSON.stringify(proof)}, "/client.json");`;
    expect(await inPage(await openSite(cluster), [], program)).toBe(true);
  } finally {
    await cluster.close();
  }
});

test("a page needs no honest gateway to be safe, one to be served, and survives the loss of the others", async () => {
  const cluster = await TestCluster.start({ replicas: 3, origins: ["*"] });
  try {
    const site = await openSite(cluster);
    const [first = "", second = "", third = ""] = gatewaysOf(cluster);
    const liar = await openLyingGateway(first);
    servers.push(liar.server);
    const deceived = `
      const db = await destiny.connect("/client.json", { gateways });
      await db.put("truth", "1", { timeoutMillis: 4000 }).catch(() => undefined);
      return db.get("truth", { timeoutMillis: 4000 }).catch(({ code }) => code);`;
    expect(await inPage(site, [liar.url], deceived)).toBe("TIMEOUT");
    const served = `
      const db = await destiny.connect("/client.json", { gateways });
      await db.put("truth", "2");
      return db.get("truth");`;
    expect(await inPage(site, [liar.url, second], served)).toBe("2");
    await cluster.local.kill(0);
    expect(await inPage(site, [first, second, third], served)).toBe("2");
  } finally {
    await cluster.close();
  }
});

test("a gateway serves pages of the origins that its operator lists, and no others", async () => {
  const cluster = await TestCluster.start({ replicas: 3, origins: ["https://app.example.org"] });
  try {
    const site = await openSite(cluster);
    const gateways = gatewaysOf(cluster);
    const refused = `
      return destiny.connect("/client.json", { gateways, connectTimeoutMillis: 2000 }).catch(({ code, message }) => [code, message]);`;
    expect(await inPage(site, gateways, refused)).toEqual([
      "UNREACHABLE",
      expect.stringContaining('"origins"'),
    ]);
    const simple = `
      const answer = await fetch(gateways[0] + "/kv/a").catch((error) => error.name);
      return [answer, await fetch(gateways[0] + "/kv/a", { method: "PUT", body: "1" }).catch((error) => error.name)];`;
    expect(await inPage(site, gateways, simple)).toEqual(["TypeError", "TypeError"]);
  } finally {
    await cluster.close();
  }
});
