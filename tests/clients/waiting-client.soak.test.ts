import { LinkPool, type LinkSource } from "@destiny/client/links/link-pool";
import { decodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { useCluster } from "../support/clusters/use-cluster.ts";

const shared = useCluster();

const VALUE = new Uint8Array(20_000);

test("a client sends a value again if it was lost, and not if the reply was lost", async () => {
  const cluster = shared();
  const pool = new LinkPool((await cluster.client()).cluster);
  const seen = { values: 0, replies: 0 };
  const links: LinkSource = {
    open(replica, { events, ...user }) {
      const message: typeof events.message = (from, reply) => {
        if (reply.type === "proven") seen.replies += 1;
        if (seen.replies > 1) events.message(from, reply);
      };
      const link = pool.open(replica, { ...user, events: { ...events, message } });
      const send = (bytes: Uint8Array): void => {
        if (bytes.length > VALUE.length) seen.values += 1;
        if (bytes.length < VALUE.length || seen.values > 1) link?.send(bytes);
      };
      return { up: true, send, close: () => link?.close() };
    },
  };

  await new KeyValueClient(await cluster.client({ links, coordinator: 0, retryMillis: 700 })).put("a", VALUE);
  expect(seen.values).toBe(2);
});

test("the sessions of a key that leaves its credits unused make no other client wait", async () => {
  const cluster = shared();
  const pool = new LinkPool((await cluster.client()).cluster);
  /** Records the gate's answers. A session that `holdsBack` sends no request. */
  const linksOf = (waits: number[], holdsBack: boolean): LinkSource => ({
    open(replica, { events, ...user }) {
      const notice: typeof events.notice = (from, given) => {
        if (given.uploadWait !== undefined) waits.push(given.uploadWait);
        events.notice(from, given);
      };
      const link = pool.open(replica, { ...user, events: { ...events, notice } });
      const send = (bytes: Uint8Array): void => {
        if (!holdsBack || decodeClientMessage(bytes, digestOf).type !== "submit") link?.send(bytes);
      };
      return { up: true, send, close: () => link?.close() };
    },
  });
  const long = new Uint8Array(50_000);
  const lateWaits: number[] = [];
  const options = { links: linksOf(lateWaits, true), coordinator: 0, seed: cluster.seedAt(0, 1) };
  const late = await Promise.all(Array.from({ length: 40 }, () => cluster.client(options)));
  const waits: number[] = [];
  const other = await cluster.client({ links: linksOf(waits, false), coordinator: 0 });
  try {
    for (const client of late) new KeyValueClient(client).put("late", long).catch(() => undefined);
    await expect.poll(() => lateWaits.length, { timeout: 30_000 }).toBeGreaterThanOrEqual(late.length);
    await new KeyValueClient(other).put("prompt", long);
  } finally {
    await Promise.all(late.map((client) => client.close()));
  }
  expect(lateWaits.some((wait) => wait > 0)).toBe(true);
  expect(new Set(waits)).toEqual(new Set([0]));
});
