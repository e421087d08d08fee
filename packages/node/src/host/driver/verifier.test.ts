import { randomBytes } from "node:crypto";
import { present } from "@destiny/core/kernel/invariant";
import { type Check, LATER } from "@destiny/core/wire/check";
import { type Claim, type SlotClaim, statementOf } from "@destiny/core/wire/claim";
import { requestCheck } from "@destiny/core/wire/clients/client-checks";
import { Request } from "@destiny/core/wire/clients/request";
import { toDigest } from "@destiny/core/wire/reader";
import { identityStatement, type Preamble, requestStatement } from "@destiny/core/wire/statement";
import { ListScheme } from "@destiny/crypto/certificates/list";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Ed25519Key, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { KeyTables } from "./key-tables.ts";
import { ShareCertificates } from "./share-certificates.ts";
import { Verifier } from "./verifier.ts";

const preamble: Preamble = { cluster: digestOf(Uint8Array.of(1)), configuration: 0 };
const ed25519 = openEd25519();
const keys = [0, 1, 2].map(() => ed25519.keyFromSeed(randomBytes(32)));
const keyOf = (replica: number): Ed25519Key => present(keys[replica], "a key");
const scheme = new ListScheme({ threshold: 2, keys: keys.map(({ publicKey }) => publicKey) });

function openVerifier(shareCertificates?: ShareCertificates): Verifier {
  const identities = keys.map(({ publicKey }) => ({ bootEpoch: 1, publicKey }));
  const signatures = new SignatureVerifier(ed25519);
  return new Verifier({
    preamble,
    keys: new KeyTables({ tau: scheme, identities, shareCertificates }),
    pi: scheme,
    signatures,
  });
}

/** A check of each kind that names replica 1, with the signature of replica `signer`. */
async function checksSignedBy(signer: number): Promise<Check[]> {
  const claim: Claim = { type: "slot", instance: 0, value: { view: 0, seq: 1 }, message: Uint8Array.of(7) };
  const statement = statementOf(claim, preamble, digestOf);
  const { sign } = keyOf(signer);
  const certificate = sign(identityStatement(preamble, { replica: 1, bootEpoch: 1 }, statement));
  const shares = [
    { signer: 0, share: keyOf(0).sign(statement) },
    { signer: 1, share: sign(statement), own: true },
  ];
  const aggregate = present((await scheme.combine(statement, shares)).certificate, "a certificate");
  return [
    { type: "identity", signer: 1, claim, certificate },
    { type: "certificate", claim, aggregate },
    { type: "share", signer: 1, claim, share: sign(statement) },
  ];
}

/** A request of the client with key 0, signed with key `signer`. */
function requestSignedBy(signer: number, timestamp: number): Request {
  const fields = { client: toDigest(keyOf(0).publicKey), timestamp, operations: [Uint8Array.of(1)] };
  return Request.create(fields, digestOf, (digest) => keyOf(signer).sign(requestStatement(preamble, digest)));
}

const genuine = await checksSignedBy(1);
const failing = [...(await checksSignedBy(2)), ...LATER];

test("each signature of an authentic message holds", async () => {
  expect(await openVerifier().verify(genuine)).toEqual([true, true, true]);
});

test("a message with a few Ed25519 signatures is verified at once, without a promise", () => {
  const checks = [...genuine, requestCheck(requestSignedBy(0, 1)), requestCheck(requestSignedBy(1, 2))];
  expect(openVerifier().verify(checks)).toEqual([true, true, true, true, false]);
});

test.each(failing)("one failing $type check refuses a message, also when it is repeated", async (bad) => {
  const verifier = openVerifier();
  const checks = [...genuine, bad, requestCheck(requestSignedBy(0, 1))];
  const refused = checks.map(() => false);
  expect([await verifier.verify(checks), await verifier.verify(checks)]).toEqual([refused, refused]);
});

test("each request gets its own verdict, also from the cache, and verifying changes no request", async () => {
  const verifier = openVerifier();
  const forged = requestSignedBy(1, 1);
  const signed = requestSignedBy(0, 2);
  const checks = [requestCheck(forged), ...genuine, requestCheck(signed)];
  const expected = [false, true, true, true, true];
  expect([await verifier.verify(checks), await verifier.verify(checks)]).toEqual([expected, expected]);
  expect([forged.valid, signed.valid]).toEqual([null, null]);
});

test("the verdicts keep their places in a batch that is verified in several parts", async () => {
  const expected = Array.from({ length: 260 }, (_, index) => index !== 3 && index !== 257);
  const checks = expected.map((good, index) => requestCheck(requestSignedBy(good ? 0 : 1, index + 1)));
  expect(await openVerifier().verify([...genuine, ...checks])).toEqual([true, true, true, ...expected]);
});

describe("a primary's share as the certificate of its Prepare", () => {
  const claim: SlotClaim = {
    type: "slot",
    instance: 0,
    value: { view: 0, seq: 1 },
    message: Uint8Array.of(7),
  };
  const certificate = keyOf(1).sign(statementOf(claim, preamble, digestOf));
  const prepare = { type: "identity", signer: 1, claim, certificate } as const;

  test("counts only with lists of signatures, where a separate certificate does not count", () => {
    const separate = genuine.slice(0, 1);
    const other = openVerifier();
    const lists = openVerifier(new ShareCertificates(preamble));
    expect([other.verify([prepare]), other.verify(separate)]).toEqual([[false], [true]]);
    expect([lists.verify([prepare]), lists.verify(separate)]).toEqual([[true], [false]]);
  });

  test("is verified once, and is then known to be valid for its own claim only", () => {
    const verifyShare = vi.spyOn(scheme, "verifyShare");
    onTestFinished(() => verifyShare.mockRestore());
    const shares = new ShareCertificates(preamble);
    const again = { ...prepare, claim: { ...claim }, certificate: certificate.slice() };
    expect(openVerifier(shares).verify([prepare, again])).toEqual([true, true]);
    expect(verifyShare).toHaveBeenCalledTimes(1);
    expect(shares.validShareFor(claim)).toMatchObject({ signer: 1, share: certificate });
    expect(shares.validShareFor({ ...claim, message: Uint8Array.of(8) })).toBeNull();
  });

  test.each([
    ["another signer", { signer: 2 }],
    ["another signature", { certificate: keyOf(2).sign(statementOf(claim, preamble, digestOf)) }],
    ["another message", { claim: { ...claim, message: Uint8Array.of(8) } }],
    ["another instance", { claim: { ...claim, instance: 1 } }],
    ["another view", { claim: { ...claim, value: { view: 3, seq: 1 } } }],
    ["another slot", { claim: { ...claim, value: { view: 0, seq: 2 } } }],
  ])("does not lend its verdict to %s", (_, change) => {
    const shares = new ShareCertificates(preamble);
    const verifier = openVerifier(shares);
    const forged = { ...prepare, ...change };
    expect([verifier.verify([prepare]), verifier.verify([forged])]).toEqual([[true], [false]]);
    expect(shares.validShareFor(forged.claim)).toBeNull();
  });
});
