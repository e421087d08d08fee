import { randomBytes } from "node:crypto";
import { present } from "@destiny/core/kernel/invariant";
import { type Check, LATER } from "@destiny/core/wire/check";
import { type Claim, statementOf } from "@destiny/core/wire/claim";
import { requestCheck } from "@destiny/core/wire/client-checks";
import { toDigest } from "@destiny/core/wire/reader";
import { Request } from "@destiny/core/wire/request";
import { identityStatement, type Preamble, requestStatement } from "@destiny/core/wire/statement";
import { ListScheme } from "@destiny/crypto/certificates/list";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type Ed25519Key, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { expect, test } from "vitest";
import { KeyTables } from "./key-tables.ts";
import { Verifier } from "./verifier.ts";

const preamble: Preamble = { cluster: digestOf(Uint8Array.of(1)), configuration: 0 };
const ed25519 = openEd25519();
const keys = [0, 1, 2].map(() => ed25519.keyFromSeed(randomBytes(32)));
const keyOf = (replica: number): Ed25519Key => present(keys[replica], "a key");
const scheme = new ListScheme({ threshold: 2, keys: keys.map(({ publicKey }) => publicKey) });

function openVerifier(): Verifier {
  const identities = keys.map(({ publicKey }) => ({ bootEpoch: 1, publicKey }));
  const signatures = new SignatureVerifier(ed25519, false);
  return new Verifier({ preamble, keys: new KeyTables({ tau: scheme, identities }), pi: scheme, signatures });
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

test("a message is authentic if all its signatures are", async () => {
  expect(await openVerifier().authentic(genuine)).toBe(true);
});

test.each(failing)("one failing $type check refuses a message, also when it is repeated", async (bad) => {
  const verifier = openVerifier();
  const request = requestSignedBy(0, 1);
  const checks = [...genuine, bad, requestCheck(request)];
  expect([await verifier.authentic(checks), await verifier.authentic(checks)]).toEqual([false, false]);
  expect(request.valid, "the clients of such a message are not verified").toBeNull();
});

test("a message with a forged request stays authentic, and each request gets its own verdict", async () => {
  const requests = [requestSignedBy(1, 1), requestSignedBy(0, 1)];
  expect(await openVerifier().authentic([...genuine, ...requests.map(requestCheck)])).toBe(true);
  expect(requests.map(({ valid }) => valid)).toEqual([false, true]);
});
