import { existsSync, mkdtempSync, rmSync, utimesSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { DecodeError } from "@destiny/core/wire/reader";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { encodePieceRequest, PIECE_BYTES, versionSource } from "@destiny/node/host/history/version-source";
import { noteModules } from "@destiny/runtime/placement/module-sources";
import { STORE_PROGRAM } from "@destiny/runtime/program/program";
import { versionDigestOf } from "@destiny/runtime/program/version-file/version-digest";
import { encodeVersion } from "@destiny/runtime/program/version-file/version-file";
import {
  KeptVersions,
  keptFile,
  keptNameOf,
  saveKept,
} from "@destiny/runtime/upgrades/approval/kept-versions";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { afterAll, expect, test } from "vitest";
import { fetchVersion, type VersionReader } from "./fetch-version.ts";

const service = { name: "shop", version: "1" };
const modulesOf = (content: string) => [{ path: "/shop.mjs", content, imports: {}, exports: null }];
const TRUE = `// ${"a".repeat(2 * PIECE_BYTES)}`;
const FALSE = "// other code";
const { genesis } = await makeCluster({ schemes: { commits: "list", replies: "list" } });
const founding: Genesis = { ...genesis, service };
const approving = (content: string) => ({ ...founding, programDigest: versionDigestOf(modulesOf(content)) });
const parent = mkdtempSync(join(tmpdir(), "fetch-version-"));
afterAll(() => rmSync(parent, { recursive: true }));

/** Each replica has a module's text or no file (""), refuses, repeats a piece for ever, or is silent (null). */
async function fetched(epoch: Genesis, ...replicas: (string | ReadRefusal | Uint8Array | null)[]) {
  const sources = replicas.map((content) => {
    const dir = mkdtempSync(join(parent, "replica-"));
    if (typeof content === "string" && content !== "")
      saveKept(dir, keptNameOf(epoch) ?? "", encodeVersion(service, modulesOf(content)));
    return versionSource(dir, () => true);
  });
  const start: VersionReader["links"]["start"] = ({ replica, request, done }) => {
    const given = replicas[replica];
    const answer = (typeof given === "string" ? sources[replica]?.answer(request) : given) as Uint8Array;
    const read = { question: request, answer, certificate: new Uint8Array(0) };
    if (given !== null) setImmediate(done, typeof given === "number" ? given : read);
    return () => undefined;
  };
  const reader = { cluster: describeCluster(genesis), links: { start } };
  return (await fetchVersion(reader, epoch, new AbortController().signal))?.modules[0]?.content;
}

test("one replica's approved code suffices beside lying, silent, old and new members", async () => {
  expect(await fetched(approving(TRUE), FALSE, null, TRUE)).toBe(TRUE);
  expect(await fetched(approving(TRUE), "", ReadRefusal.Unsupported, TRUE)).toBe(TRUE);
  expect(await fetched(approving(TRUE), FALSE, FALSE, ReadRefusal.Unavailable)).toBeUndefined();
  expect(await fetched(approving(TRUE), new Uint8Array(PIECE_BYTES), "", "")).toBeUndefined();
});

test("code without an approved digest needs f + 1 replicas", async () => {
  expect(await fetched(founding, FALSE, TRUE, TRUE)).toBe(TRUE);
  expect(await fetched(founding, FALSE, TRUE, "")).toBeUndefined();
});

test("a request can name no other file of a replica", () => {
  const request = encodePieceRequest("../replica", 0);
  expect(() => versionSource(parent, () => true).resolve(request)).toThrow(DecodeError);
});

test("a replica keeps only approved code under a digest, and removes the oldest files at its limit", () => {
  const kept = new KeptVersions(
    parent,
    () => undefined,
    2 * encodeVersion(service, modulesOf("// 1")).length,
  );
  const keep = (approved: string, running = approved): string => {
    const version = { ...STORE_PROGRAM, ...service };
    noteModules(version, () => modulesOf(running));
    kept.keep(approving(approved), version);
    return join(parent, keptFile(approving(approved).programDigest));
  };
  const oldest = keep("// 1");
  utimesSync(oldest, 1, 1);
  const paths = [oldest, keep("// 2"), keep("// 3"), keep("// 4", "// 5")];
  expect(paths.map(existsSync)).toEqual([false, true, true, false]);
});
