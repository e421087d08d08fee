import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseClusterDescription } from "@destiny/client/cluster-description";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { afterAll, beforeAll, expect, test } from "vitest";
import { describeCluster } from "./describe-cluster.ts";
import { clusterOf, type Genesis, parametersOf, preambleOf } from "./genesis.ts";
import { checkSubsystem, openSchemes } from "./open-schemes.ts";
import { parseGenesis, readGenesis } from "./read-genesis.ts";

const backend = openBls(() => undefined);
let genesis: Genesis;
let directory: string;

beforeAll(async () => {
  const cluster = await makeCluster({ admission: [] });
  genesis = cluster.genesis;
  directory = cluster.directory;
});
afterAll(() => backend.close());

/** A copy that a change has spoilt. */
function spoilt(change: (copy: Mutable) => void): unknown {
  const copy = structuredClone(genesis) as unknown as Mutable;
  change(copy);
  return copy;
}

// biome-ignore lint/suspicious/noExplicitAny: a test writes anything anywhere.
type Mutable = any;

test("a genesis is read back, and its identity is that of its content, not of its layout", () => {
  const path = join(directory, "genesis.json");
  const read = readGenesis(path);
  expect(read).toEqual(genesis);
  const reordered = Object.fromEntries(Object.entries(genesis).reverse());
  const other = join(directory, "other.json");
  writeFileSync(other, JSON.stringify(reordered));
  expect(clusterOf(readGenesis(other))).toBe(clusterOf(genesis));
  const changed = parseGenesis(spoilt((copy) => (copy.name = "another")));
  expect(clusterOf(changed)).not.toBe(clusterOf(genesis));
});

test("a cluster is who its replicas are, not where: addresses may change, keys may not", () => {
  const moved = parseGenesis(
    spoilt((copy) => {
      copy.replicas[1].mesh = { host: "replica-1.example.org", port: 7100 };
      copy.replicas[1].http = null;
    }),
  );
  expect(clusterOf(moved)).toBe(clusterOf(genesis));
  const [one, two] = genesis.replicas;
  const other = parseGenesis(
    spoilt((copy) => {
      copy.replicas[0].hostKey = two?.hostKey;
      copy.replicas[1].hostKey = one?.hostKey;
    }),
  );
  expect(clusterOf(other)).not.toBe(clusterOf(genesis));
});

test("a cluster that takes up the state tree later stays the same cluster", () => {
  const { treeFrom: _, ...older } = genesis.parameters;
  const before = clusterOf({ ...genesis, parameters: older });
  expect(clusterOf({ ...genesis, parameters: { ...older, treeFrom: 1_000_000 } })).toBe(before);
  expect(clusterOf(genesis)).not.toBe(before);
});

test("a genesis of the first release is read, and is the cluster that it was", () => {
  const first = readGenesis(fileURLToPath(new URL("first-release.json", import.meta.url)));
  const identity = Buffer.from(clusterOf(first), "latin1").toString("hex");
  expect(identity).toBe("57db3e01e2f99e71f0cb135132a0e38c26b712a71e381a927dc8cecee509c9c4");
});

test("a genesis of the second release, which knows no external signers, keeps its identity", () => {
  const second = readGenesis(fileURLToPath(new URL("second-release.json", import.meta.url)));
  const identity = Buffer.from(clusterOf(second), "latin1").toString("hex");
  expect(identity).toBe("d4550db9437cf28bde0b5edd9a3b33766fe290294d41a69ec9b1cf47142a4af4");
});

test("a new cluster has the newest feature level, and a genesis without a level has that of its format", () => {
  const first = readGenesis(fileURLToPath(new URL("first-release.json", import.meta.url)));
  const second = parseGenesis(spoilt((copy) => delete copy.parameters.featureLevel));
  const parameters = [first, second, genesis].map(parametersOf);
  expect(parameters.map((each) => each.featureLevel)).toEqual([1, 2, NEWEST_FEATURE_LEVEL]);
});

test("the description for clients has the fields of its epoch's level, because handovers cover its encoding", () => {
  const fieldsAt = (featureLevel: number): string[] => {
    const described = describeCluster({ ...genesis, parameters: { ...genesis.parameters, featureLevel } });
    return ["featureLevel", "hostKeys"].filter((name) => name in described);
  };
  expect([3, 4, 5, 6].map(fieldsAt)).toEqual([
    [],
    ["featureLevel"],
    ["featureLevel"],
    ["featureLevel", "hostKeys"],
  ]);
});

test("replicas whose genesis files name different feature levels belong to different clusters", () => {
  const lower = parseGenesis(spoilt((copy) => (copy.parameters.featureLevel = NEWEST_FEATURE_LEVEL - 1)));
  expect(clusterOf(lower)).not.toBe(clusterOf(genesis));
});

test("a feature level above the newest is refused with the advice to upgrade", () => {
  const later = spoilt((copy) => (copy.parameters.featureLevel = NEWEST_FEATURE_LEVEL + 1));
  expect(() => parseGenesis(later)).toThrow(/featureLevel.*install a newer Destiny/);
});

test("a genesis of format 1 names the identity that it had before an address changed", () => {
  const first = parseGenesis(spoilt((copy) => (copy.format = 1)));
  const identity = Buffer.from(clusterOf(first), "latin1").toString("hex");
  const moved = {
    ...structuredClone(first),
    replicas: first.replicas.map((each) => ({ ...each, http: null })),
  };
  expect(clusterOf(parseGenesis(moved))).not.toBe(clusterOf(first));
  expect(clusterOf(parseGenesis({ ...moved, identity }))).toBe(clusterOf(first));
});

const WRONG: readonly [string, (copy: Mutable) => void, RegExp][] = [
  [
    "an unknown field",
    (g) => (g.protokol = "destiny"),
    /unknown setting "protokol" \(did you mean "protocol"\?\)/,
  ],
  [
    "an unknown field within",
    (g) => (g.replicas[1].htp = null),
    /did you mean "http"\?\) in "replicas\[1\]"/,
  ],
  ["an unknown protocol", (g) => (g.protocol = "destinyy"), /did you mean "destiny"\?\): choose one of/],
  ["a later format", (g) => (g.format = 3), /"format": must be 1 or 2/],
  [
    "an identity where none is needed",
    (g) => (g.identity = "0".repeat(64)),
    /"identity" is for format 1 only/,
  ],
  ["too few replicas", (g) => g.replicas.splice(2), /2 replicas cannot run destiny: give 3 to/],
  ["no replicas", (g) => (g.replicas = []), /0 replicas cannot run/],
  ["a duplicate id", (g) => (g.replicas[1].id = 0), /replicas\[1\] has the id 0/],
  [
    "a port of 0",
    (g) => (g.replicas[1].mesh.port = 0),
    /"replicas\[1\]\.mesh\.port": must be a whole number/,
  ],
  ["a port of NaN", (g) => (g.replicas[1].mesh.port = Number.NaN), /"replicas\[1\]\.mesh\.port"/],
  [
    "a host that is none",
    (g) => (g.replicas[0].client.host = "a b"),
    /"replicas\[0\]\.client\.host": must be a DNS/,
  ],
  [
    "an address twice",
    (g) => (g.replicas[2].client = g.replicas[0].mesh),
    /replicas\[0\]\.mesh and replicas\[2\]\.client share the address/,
  ],
  [
    "a certificate twice",
    (g) => (g.replicas[2].certificate = g.replicas[0].certificate),
    /replicas\[0\] and replicas\[2\] share the certificate/,
  ],
  [
    "a fingerprint of another",
    (g) => (g.replicas[0].certificate.fingerprint = "0".repeat(64)),
    /not that of its cert/,
  ],
  ["a certificate that is none", (g) => (g.replicas[0].certificate.pem = "hello"), /not readable as PEM/],
  ["a key twice", (g) => (g.replicas[0].hostKey = g.replicas[1].gatewayKey), /share the key/],
  [
    "a small-order key",
    (g) => (g.replicas[0].hostKey = `01${"0".repeat(62)}`),
    /hostKey is no sound Ed25519 key/,
  ],
  ["a short key", (g) => (g.replicas[0].hostKey = "00"), /"replicas\[0\]\.hostKey": must be 32 bytes/],
  [
    "a share key twice",
    (g) => (g.schemes.commits.members[1] = g.schemes.commits.members[0]),
    /share the key/,
  ],
  ["a share key missing", (g) => g.schemes.replies.shareKeys.pop(), /schemes\.replies has 2 keys for 3/],
  ["another threshold", (g) => (g.schemes.commits.threshold = 1), /threshold is 1, but .* must be 2/],
  ["a scheme that is none", (g) => (g.schemes.commits.kind = "rsa"), /"schemes\.commits\.kind"/],
  [
    "a missing parameter",
    (g) => delete g.parameters.pipeline,
    /"parameters\.pipeline": must be a whole number/,
  ],
  ["a negative window", (g) => (g.parameters.orderWindow = -1), /"parameters\.orderWindow"/],
  [
    "a period above half the window",
    (g) => (g.parameters.checkpointPeriod = 300),
    /1 <= K <= W_O\/2.*change checkp/,
  ],
  ["batches above the limit", (g) => (g.parameters.batchBytes = 2_000_000), /"parameters\.batchBytes"/],
  [
    "a gateway that may not submit",
    (g) => (g.admission.clients = []),
    /the gateway of replica 0 may not submit/,
  ],
  ["a client twice", (g) => g.admission.clients.push(g.admission.clients[0]), /listed twice/],
  ["a client of small order", (g) => g.admission.clients.push("0".repeat(64)), /clients\[4\] is no sound/],
  ["an admission that is none", (g) => (g.admission = { type: "some" }), /"admission\.type"/],
];

test.each(WRONG)("%s is refused with advice", (_name, change, says) => {
  const broken = spoilt(change);
  expect(() => parseGenesis(broken)).toThrow(ConfigurationError);
  expect(() => parseGenesis(broken)).toThrow(says);
});

test("an error in a file names the file", () => {
  const path = join(directory, "wrong.json");
  writeFileSync(path, JSON.stringify(spoilt((copy) => (copy.protocol = "paxos"))));
  expect(() => readGenesis(path)).toThrow(`${path}: no protocol is called "paxos"`);
});

test("the schemes open, and a false proof of possession or a key that is no point does not", async () => {
  const queue = new CheckQueue(backend);
  const { commits, replies } = await openSchemes(genesis, backend, queue);
  expect([commits.kind, commits.threshold, replies.kind, replies.threshold]).toEqual([
    "multisig",
    2,
    "threshold",
    2,
  ]);
  const swapped = parseGenesis(
    spoilt((copy) => {
      const [one, two] = copy.schemes.commits.members;
      copy.schemes.commits.members[0] = { ...one, proof: two.proof };
    }),
  );
  await expect(openSchemes(swapped, backend, queue)).rejects.toThrow(
    /schemes\.commits: the proof of possession/,
  );
  const noPoint = parseGenesis(spoilt((copy) => (copy.schemes.replies.groupKey = "ff".repeat(96))));
  await expect(openSchemes(noPoint, backend, queue)).rejects.toThrow(
    /schemes\.replies: the group key is no key/,
  );
});

test("a signer that is not the genesis' is refused by what differs", () => {
  const { signer } = genesis.replicas[1]!;
  const members = genesis.schemes.commits.kind === "multisig" ? genesis.schemes.commits.members : [];
  const description = {
    tier: "T1" as const,
    preamble: preambleOf(genesis),
    replica: 1,
    bootEpoch: signer.bootEpoch,
    instances: 4,
    identityKey: Buffer.from(signer.identityKey, "hex"),
    shareProof: Buffer.alloc(0),
    shareKey: Buffer.from(members[1]!.publicKey, "hex"),
  };
  checkSubsystem(genesis, 1, description);
  expect(() => checkSubsystem(genesis, 0, description)).toThrow(/\(replica\)/);
  const stolen = { ...description, identityKey: Buffer.alloc(32) };
  expect(() => checkSubsystem(genesis, 1, stolen)).toThrow(/\(identity key\)/);
  // Another boot may be admitted, unless the keys of commits are a dealer's.
  const reborn = { ...stolen, bootEpoch: signer.bootEpoch + 1 };
  checkSubsystem(genesis, 1, reborn);
  const { replies } = genesis.schemes;
  const dealt = { ...genesis, schemes: { commits: replies, replies } };
  expect(() => checkSubsystem(dealt, 1, reborn)).toThrow(/boot epoch/);
  expect(() => checkSubsystem(genesis, 1, { ...description, instances: 3 })).toThrow(/number of instances/);
});

test("the client library reads the description that is written for clients", () => {
  const text = readFileSync(join(directory, "client.json"), "utf8");
  const description = parseClusterDescription(JSON.parse(text));
  expect(description.cluster).toBe(clusterOf(genesis));
  expect(description.replicas[2]?.clientPort).toBe(genesis.replicas[2]?.client.port);
});
