import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { encodeDescription } from "@destiny/node/genesis/description";
import { clusterOf, type Genesis, identityOf } from "@destiny/node/genesis/genesis";
import { parseGenesis, parseIdentity } from "@destiny/node/genesis/read-genesis";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, onTestFinished, test } from "vitest";
import { draftNext } from "../changes/draft.ts";
import type { VersionReader } from "../changes/fetch-version.ts";
import { fetchFounding, withFoundingIn } from "./founding-file.ts";

const founding = { salary: "a secret" };
const { genesis, replicaDirectories } = await makeCluster({ founding });
const published = parseIdentity(identityOf(genesis));

/** What a replica gives to anybody: the identity's bytes, and the description of a next epoch. */
function publicTexts(first: Genesis): string[] {
  const intent = { type: "admins", administrators: first.administrators } as never;
  const next = draftNext({ epochs: [first], signers: [], standbyKeys: [] }, intent);
  return [identityOf(first), encodeDescription(next)].map((bytes) => Buffer.from(bytes).toString());
}

function readerOf(texts: readonly string[]): VersionReader {
  const start = ({ replica, done }: { replica: number; done(outcome: unknown): void }) => {
    queueMicrotask(() => done({ answer: Buffer.from(texts[replica] ?? "") }));
    return () => undefined;
  };
  return { cluster: describeCluster(genesis), links: { start } } as VersionReader;
}

test("the identity and the handovers bind the founding data, and do not show it", () => {
  for (const text of publicTexts(genesis)) expect(text).not.toContain(founding.salary);
  expect([clusterOf(published), digestOf(identityOf(genesis))]).toEqual(Array(2).fill(clusterOf(genesis)));
  expect(() => parseGenesis({ ...genesis, founding: { salary: "other" } })).toThrow("does not match");
  expect(clusterOf({ ...published, foundingDigest: "0".repeat(64) })).not.toBe(clusterOf(genesis));
});

test("a cluster of level 9 keeps the founding data where version 0.9.0 reads it", async () => {
  const old = await makeCluster({ founding, parameters: { featureLevel: 9 } });
  for (const text of publicTexts(old.genesis)) {
    expect(text).toContain(founding.salary);
    expect(text).not.toContain("foundingDigest");
  }
});

test("a founder whose genesis lacks the data does not start", () => {
  const [folder = ""] = replicaDirectories;
  writeFileSync(join(folder, "genesis.json"), JSON.stringify({ ...genesis, founding: undefined }));
  expect(() => loadReplicaConfiguration(folder)).toThrow("lacks the founding data");
});

test("a follower takes the data from any replica that has it, and a replay takes no other", async () => {
  const dir = mkdtempSync(join(tmpdir(), "destiny-test-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const { signal } = new AbortController();
  const lies = ['{"salary":"a lie"}', ""];
  await fetchFounding(readerOf(lies), published, dir, signal);
  expect(() => withFoundingIn(dir, published)).toThrow("is missing");
  await fetchFounding(readerOf([...lies, JSON.stringify(founding)]), published, dir, signal);
  expect(withFoundingIn(dir, published).founding).toEqual(founding);
  writeFileSync(join(dir, "founding.json"), lies[0] ?? "");
  expect(() => withFoundingIn(dir, published)).toThrow("is not the cluster's founding data");
});
