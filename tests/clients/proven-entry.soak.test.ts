import { withEarlier } from "@destiny/client/epochs/vouching";
import { replyToJson } from "@destiny/client/proofs/reply-json";
import { fetchEntry, verifyEntry } from "@destiny/client/verify-entry";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { verifyProof } from "destiny";
import { afterAll, beforeAll, expect, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

let cluster: TestCluster;
let gateway: string;

beforeAll(async () => {
  cluster = await TestCluster.start({ protocol: "destiny", replicas: 3 });
  const { http } = cluster.local.genesis.replicas[1] ?? {};
  if (http === null || http === undefined) throw new Error("no gateway");
  gateway = urlOf(http);
  const store = new KeyValueClient(await cluster.client());
  for (let i = 0; i < 40; i += 1) await store.put(`key ${i}`, Uint8Array.of(i));
  await until("a checkpoint is proven", async () => (await fetch(`${gateway}/proof/a`)).ok);
});
afterAll(() => cluster?.close());

test("one replica proves what a key had, or that it had nothing", async () => {
  const { description } = cluster.local;
  const found = await fetchEntry(gateway, "key 1", description);
  expect(found.value).toEqual(Uint8Array.of(1));
  expect(found.seq % 16).toBe(0);
  expect((await fetchEntry(gateway, "nothing/é", description)).value).toBeUndefined();
});

test("fetchEntry refuses a valid proof from before minSeq, or from an epoch that has ended", async () => {
  const { description } = cluster.local;
  const { seq, value } = await fetchEntry(gateway, "key 1", description);
  expect(await fetchEntry(gateway, "key 1", description, { minSeq: seq })).toMatchObject({ value });
  await expect(fetchEntry(gateway, "key 1", description, { minSeq: 9_000 })).rejects.toThrow(
    "is before slot 9000",
  );
  const later = withEarlier({ ...description, epoch: 1, slotsBefore: 9_000 }, description);
  await expect(fetchEntry(gateway, "key 1", later)).rejects.toThrow("an epoch that has ended");
});

test("a proof that was changed anywhere proves nothing", async () => {
  const { description } = cluster.local;
  const proof = new Uint8Array(await (await fetch(`${gateway}/proof/key%201`)).arrayBuffer());
  expect(await verifyEntry("key 1", proof, description)).not.toBeNull();
  // Small neighbours share a page.
  expect((await verifyEntry("key 2", proof, description))?.value).toEqual(Uint8Array.of(2));
  for (let at = 0; at < proof.length; at += Math.ceil(proof.length / 40)) {
    const changed = proof.slice();
    changed[at] = (changed[at] ?? 0) ^ 1;
    expect(await verifyEntry("key 1", changed, description), `byte ${at}`).toBeNull();
  }
});

test("the command line reads from one replica", async () => {
  const { directory } = cluster.local;
  const found = await destiny("get", "key 7", "--from", gateway, "--dir", directory, "--json");
  expect([found.code, JSON.parse(found.stdout)]).toMatchObject([
    0,
    { key: "key 7", found: true, value: "\u0007" },
  ]);
  const missing = await destiny("get", "nothing", "--from", gateway, "--dir", directory);
  expect(missing).toMatchObject({
    code: 1,
    stdout: "",
    stderr: expect.stringMatching(/no value after slot \d+\n$/),
  });
});

test.each([
  [
    "text",
    Uint8Array.of(0x61),
    [{ value: "b" }, { value: undefined }, { found: false }, { valueBase64: "Yg==" }],
  ],
  ["bytes", Uint8Array.of(0xff), [{ valueBase64: "/g==" }, { value: "\ufffd" }, { seq: 0 }]],
  ["no value", undefined, [{ found: true }, { value: "" }, { reply: {} }]],
])(
  "verifyProof accepts what `destiny get --proof` prints for %s, and no other claim",
  async (key, value, changes) => {
    const { directory } = cluster.local;
    if (value !== undefined) await new KeyValueClient(await cluster.client()).put(key, value);
    const printed = JSON.parse((await destiny("get", key, "--proof", "--dir", directory)).stdout);
    expect(await verifyProof(printed, directory)).toBe(true);
    for (const change of changes) {
      expect(await verifyProof({ ...printed, ...change }, directory), JSON.stringify(change)).toBe(false);
    }
  },
);

test("verifyProof accepts a reply of the client library, and refuses other values", async () => {
  const { directory } = cluster.local;
  const reply = replyToJson((await new KeyValueClient(await cluster.client()).get("key 1")).reply);
  expect(await verifyProof(reply, directory)).toBe(true);
  for (const other of [{ ...reply, results: ["000102"] }, { ...reply, value: "b" }, {}, JSON.parse("null")]) {
    expect(await verifyProof(other, directory)).toBe(false);
  }
});

test("verifyProof accepts a gateway's proof of an entry with the key's value, and with no other value", async () => {
  const holds = async (key: string, value: string | Uint8Array | null): Promise<boolean> => {
    const entryProof = new Uint8Array(await (await fetch(`${gateway}/proof/${key}`)).arrayBuffer());
    return verifyProof({ key, value, entryProof }, cluster.local.directory);
  };
  expect([
    await holds("key 1", Uint8Array.of(1)),
    await holds("key 1", "\u0001"),
    await holds("none", null),
  ]).toEqual([true, true, true]);
  expect([await holds("key 1", "b"), await holds("key 1", null), await holds("none", "")]).toEqual([
    false,
    false,
    false,
  ]);
});
