// Readmissions of external signers, with real keys, from a request's bytes through the verifier to the executor.

import { randomBytes } from "node:crypto";
import type { Digest } from "@destiny/core/kernel/ids";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { createExecutionState } from "@destiny/core/replica/execution/execution-state";
import { clientStatementOf, requestChecks } from "@destiny/core/wire/clients/client-checks";
import { Request } from "@destiny/core/wire/clients/request";
import {
  digestOfReplacement,
  encodeReadmission,
  Readmission,
  type ReadmissionApprovals,
  type Replacement,
} from "@destiny/core/wire/members/readmission";
import type { SubsystemIdentity } from "@destiny/core/wire/members/subsystem-identity";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { toDigest } from "@destiny/core/wire/reader";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { openInline } from "@destiny/crypto/bls/javascript";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Ed25519Key, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { attest } from "@destiny/signer/attestation";
import { TIERS } from "@destiny/signer/connection/protocol";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test } from "vitest";
import { checkGenesis } from "../../genesis/check-genesis.ts";
import { clusterOf, type Genesis, instanceCountOf, preambleOf } from "../../genesis/genesis.ts";
import { parseGenesis } from "../../genesis/read-genesis.ts";
import { executionOptionsOf, openVerifier } from "../setup/from-genesis.ts";
import { identitiesWithoutSigner } from "../setup/subsystems.ts";

type Tier = (typeof TIERS)[number];

const ed25519 = openEd25519();
const newKey = (): Ed25519Key => ed25519.keyFromSeed(randomBytes(32));
const hex = ({ publicKey }: Ed25519Key): string => Buffer.from(publicKey).toString("hex");
const host = newKey();
const ann = newKey();
const bob = newKey();
const cid = newKey();
const identity = newKey();
const share = newKey();
const OTHER: Digest = digestOf(Uint8Array.of(1));
const NOTHING = new Uint8Array(0);

const { genesis: dealt } = await makeCluster({ schemes: { commits: "list", replies: "list" } });

/** A genesis in which these replicas have external signers. `host` is the host key of replica 0. */
function genesisWith(...external: number[]): Genesis {
  const replicas = dealt.replicas.map((replica) => ({
    ...replica,
    hostKey: replica.id === 0 ? hex(host) : replica.hostKey,
    signer: { ...replica.signer, bootEpoch: 5, ...(external.includes(replica.id) && { external: true }) },
  }));
  const administrators = { keys: [ann, bob, cid].map(hex), threshold: 2 };
  return parseGenesis({ ...dealt, replicas, administrators });
}

const EXTERNAL = genesisWith(0, 1, 2);

function signerIn(genesis: Genesis, tier: Tier): SubsystemIdentity {
  const own = {
    bootEpoch: 6,
    identityKey: identity.publicKey,
    shareKey: share.publicKey,
    shareProof: NOTHING,
  };
  const place = { preamble: preambleOf(genesis), replica: 0, instances: instanceCountOf(genesis) };
  const { signature } = attest({ ...own, ...place, tier }, NOTHING, identity);
  return { ...own, tier: TIERS.indexOf(tier), attestation: signature };
}

const SIGNER = signerIn(EXTERNAL, "T2");
const WANTED = {
  hostKey: toDigest(host.publicKey),
  predecessor: 5,
  subsystem: SIGNER,
  evidence: "e".repeat(32),
};

interface Approving extends Partial<Replacement> {
  readonly cluster?: Digest;
  readonly asChange?: boolean;
}

function approve(keys: readonly Ed25519Key[], what: Approving = {}): ReadmissionApprovals {
  const digest = digestOfReplacement({ ...WANTED, ...what }, digestOf);
  const statement = clientStatementOf(
    what.asChange ? { type: "approval", change: digest } : { type: "signerApproval", replacement: digest },
    { cluster: what.cluster ?? clusterOf(EXTERNAL), configuration: 0 },
  );
  const approvals = keys.map((key) => ({
    key: toDigest(key.publicKey),
    signature: key.sign(statement),
    valid: null,
  }));
  return { evidence: WANTED.evidence, digest, approvals };
}

/**
 * Verifies and executes an operation of replica 0's host, in a batch of a coordinator that is not the host's
 * own.
 */
async function execute(genesis: Genesis, operation: Uint8Array, isPartitioned = true) {
  const fields = { client: WANTED.hostKey, timestamp: 1, operations: [operation] };
  const sign = (digest: Digest): Uint8Array =>
    host.sign(clientStatementOf({ type: "request", digest }, preambleOf(genesis)));
  const request = Request.create(fields, digestOf, sign);
  const { verifier } = await openVerifier(genesis, openInline(), new SignatureVerifier(ed25519));
  const checks = requestChecks(request);
  applyVerdicts(checks, await verifier.verifyClients(checks));
  const { executor, members, clients } = createExecutionState({
    ...executionOptionsOf(genesis),
    self: 0,
    replies: "plain",
    service: new KeyValue({ pageCount: 1 }),
    push: () => undefined,
    identities: identitiesWithoutSigner(genesis),
    isPartitioned: () => isPartitioned,
  });
  const coordinator = (clients.coordinator(request.client) + 1) % 3;
  const wouldAdmit = executor.wouldAdmit(request, 1);
  const execution = executor.execute({
    seq: 1,
    entry: 0,
    coordinator,
    value: encodeBatch([request], digestOf),
  });
  expect(members.configuration).toBe(Number(wouldAdmit));
  return { isAdmitted: wouldAdmit, results: execution?.answered[0]?.reply?.results ?? null };
}

async function admits(genesis: Genesis, signer: SubsystemIdentity, approved: ReadmissionApprovals | null) {
  const { isAdmitted, results } = await execute(
    genesis,
    encodeReadmission(new Readmission(0, 5, signer, approved)),
  );
  expect(results).not.toBeNull();
  return isAdmitted;
}

test("an external signer is admitted with the approvals of any two administrators, also beside false ones", async () => {
  for (const keys of [
    [ann, bob],
    [cid, ann],
    [host, bob, bob, cid],
  ])
    expect(await admits(EXTERNAL, SIGNER, approve(keys))).toBe(true);
});

const genuine = approve([ann, bob]);
const falseSignature = approve([ann, host]).approvals.map((each, index) => ({
  ...each,
  key: genuine.approvals[index]?.key ?? "",
}));

test.each<[string, ReadmissionApprovals | null]>([
  ["no approvals", null],
  ["an empty list of approvals", approve([])],
  ["too few approvals", approve([ann])],
  ["one approver twice", approve([ann, ann])],
  ["a host's key as approver", approve([ann, host])],
  ["a false signature", { ...genuine, approvals: falseSignature }],
  ["a digest that is not the admission's", { ...genuine, digest: OTHER }],
  ["approvals of a change with the same digest", approve([ann, bob], { asChange: true })],
  ["approvals for another cluster", approve([ann, bob], { cluster: OTHER })],
])("an external signer is refused with %s", async (_, approved) => {
  expect(await admits(EXTERNAL, SIGNER, approved)).toBe(false);
});

test.each<[string, Approving]>([
  ["replica", { hostKey: OTHER }],
  ["predecessor", { predecessor: 4 }],
  ["identity key", { subsystem: { ...SIGNER, identityKey: cid.publicKey } }],
  ["share key", { subsystem: { ...SIGNER, shareKey: cid.publicKey } }],
  ["boot epoch", { subsystem: { ...SIGNER, bootEpoch: 7 } }],
  ["tier", { subsystem: { ...SIGNER, tier: TIERS.indexOf("T3") } }],
  ["report", { evidence: OTHER }],
])(
  "approvals for another %s are refused, under their own digest and under the readmission's",
  async (_, other) => {
    const approved = approve([ann, bob], other);
    expect(await admits(EXTERNAL, SIGNER, approved)).toBe(false);
    expect(await admits(EXTERNAL, SIGNER, { ...approved, digest: genuine.digest })).toBe(false);
  },
);

test("an external signer has the tier T2 or T3, and every other signer a lower tier", async () => {
  const plain = genesisWith();
  const verdicts: boolean[][] = [];
  for (const tier of TIERS) {
    const subsystem = signerIn(EXTERNAL, tier);
    const asExternal = await admits(EXTERNAL, subsystem, approve([ann, bob], { subsystem }));
    verdicts.push([asExternal, await admits(plain, signerIn(plain, tier), null)]);
  }
  expect(verdicts).toEqual([
    [false, true],
    [false, true],
    [true, false],
    [true, false],
  ]);
});

test("an embedded signer beside external ones is admitted without approvals, and only so", async () => {
  const mixed = genesisWith(1);
  const subsystem = signerIn(mixed, "T0");
  expect(await admits(mixed, subsystem, null)).toBe(true);
  expect(await admits(mixed, subsystem, approve([ann, bob], { subsystem, cluster: clusterOf(mixed) }))).toBe(
    false,
  );
});

test("without external signers, a readmission with approvals is an unknown command", async () => {
  const plain = genesisWith();
  const subsystem = signerIn(plain, "T1");
  const approved = approve([ann, bob], { subsystem, cluster: clusterOf(plain) });
  const operation = encodeReadmission(new Readmission(0, 5, subsystem, approved));
  // Released versions read any bytes after the signer's identity as they read this one.
  const malformed = Uint8Array.of(...encodeReadmission(new Readmission(0, 5, subsystem)), 0);
  expect(await execute(plain, operation)).toEqual({ isAdmitted: false, results: null });
  const expected = await execute(plain, malformed, false);
  expect(expected.results).toHaveLength(1);
  expect(await execute(plain, operation, false)).toEqual(expected);
});

test("external signers need administrators whose keys no replica holds", () => {
  const [, replica] = EXTERNAL.replicas;
  const { commits, replies } = EXTERNAL.schemes;
  const shares = [commits, replies].map((scheme) => (scheme.kind === "list" ? scheme.keys[2] : undefined));
  for (const held of [replica?.hostKey, replica?.gatewayKey, replica?.signer.identityKey, ...shares]) {
    const administrators = { keys: [hex(ann), held ?? ""], threshold: 2 };
    expect(() => checkGenesis({ ...genesisWith(0), administrators })).toThrow(/keys no replica holds/);
    expect(() => checkGenesis({ ...genesisWith(), administrators })).not.toThrow();
  }
  const { administrators: _, ...byHosts } = genesisWith(0);
  expect(() => checkGenesis(byHosts)).toThrow(/keys no replica holds/);
});

test("external signers have no threshold key for commits", () => {
  const commits = { kind: "threshold", threshold: 2, groupKey: "00", shareKeys: ["01", "02", "03"] } as const;
  const schemes = { ...EXTERNAL.schemes, commits };
  expect(() => checkGenesis({ ...genesisWith(0), schemes })).toThrow(/a dealer knows its shares/);
  expect(() => checkGenesis({ ...genesisWith(), schemes })).not.toThrow();
});

test("the cluster's identity says which signers are external", () => {
  expect(new Set([genesisWith(), genesisWith(0), genesisWith(1)].map(clusterOf)).size).toBe(3);
});
